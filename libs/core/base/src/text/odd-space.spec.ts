import { describeOddSeparator, describeOddSpace } from './odd-space.js';

test('names the character and its position, in the lines of the error only', () => {
  const text = 'a: "x\u00a0y"\nb: 1\nc:\u00a02\nd:\u2003x';
  const at = (part: string): string | null =>
    describeOddSpace(text, text.indexOf(part), text.indexOf(part));
  expect(at('b')).toBeNull();
  expect(at('c')).toMatch(/^line 3, column 3 has a non-breaking space \(U\+00A0\)/);
  expect(at('d')).toMatch(/^line 4, column 3 has a special space \(U\+2003\)/);
});

function separatorIn(scalar: string, type = 'PLAIN'): string | null {
  return describeOddSeparator(`\u00a0: ${scalar}`, { type, range: [3, 3 + scalar.length] });
}

test.each([
  { scalar: '\u00a0a', at: 'line 1, column 4' },
  { scalar: 'a\u00a0b\u00a0', at: 'line 1, column 7' },
  { scalar: 'abcd\u00a0\u00a0', at: 'line 1, column 8' },
  { scalar: 'a\u200b', at: 'line 1, column 5' },
  { scalar: 'a:\u00a0b', at: 'line 1, column 6' },
  { scalar: '-\u00a0a', at: 'line 1, column 5' },
  { scalar: 'a\u00a0# b', at: 'line 1, column 5' },
  { scalar: 'a\r\n  -\u00a0b', at: 'line 2, column 4' },
])('finds a special space in the place of a separator ($at)', ({ scalar, at }) => {
  expect(separatorIn(scalar)).toContain(`${at} has a`);
  expect(separatorIn(scalar, 'BLOCK_LITERAL')).toBeNull();
});

test.each(['a b', '10\u00a0km', 'a-\u00a0b', ''])('%j has no such separator', (scalar) => {
  expect(separatorIn(scalar)).toBeNull();
});
