import { describeOddSpace } from './odd-space.js';

test('names the character and its position, in the lines of the error only', () => {
  const text = 'a: "x\u00a0y"\nb: 1\nc:\u00a02\nd:\u2003x';
  const at = (part: string): string | null =>
    describeOddSpace(text, text.indexOf(part), text.indexOf(part));
  expect(at('b')).toBeNull();
  expect(at('c')).toMatch(/^line 3, column 3 has a non-breaking space \(U\+00A0\)/);
  expect(at('d')).toMatch(/^line 4, column 3 has a special space \(U\+2003\)/);
});
