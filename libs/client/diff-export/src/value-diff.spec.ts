import { encodeUtf8 } from '@conclave/base';
import { valueDiff } from './value-diff.js';

function diffOf(before: string | null, after: string | null): readonly string[] {
  const bytes = (text: string | null): Uint8Array | null =>
    text === null ? null : encodeUtf8(text);
  return valueDiff(bytes(before), bytes(after));
}

test('shows the changed field of single-line JSON', () => {
  expect(diffOf('{"a":1,"b":2}', '{"a":1,"b":3}')).toEqual([
    '@@ -1,4 +1,4 @@',
    ' {',
    '   "a": 1,',
    '-  "b": 2',
    '+  "b": 3',
    ' }',
  ]);
  expect(diffOf('{"a":1}', '{ "a": 1 }')).toEqual(['(only JSON whitespace changed)']);
  // These are equal as JavaScript numbers.
  expect(diffOf('[9007199254740992]', '[9007199254740993]')).toHaveLength(5);
});

test('omits the hunk header for short values, and reports a trailing newline', () => {
  expect(diffOf('off', 'on')).toEqual(['-off', '+on']);
  expect(diffOf('on', 'on')).toEqual([]);
  expect(diffOf('on', 'on\n')).toEqual(['(trailing newline added)']);
  expect(diffOf('on\n', 'on')).toEqual(['(trailing newline removed)']);
  expect(diffOf('', 'on')).toEqual(['+on']);
});

test('shows the entire value of an added or deleted key', () => {
  expect(diffOf(null, 'a\nb\n')).toEqual(['+a', '+b']);
  expect(diffOf('[1]', null)).toEqual(['-[', '-  1', '-]']);
  expect(diffOf(null, 'x\n'.repeat(300)).at(-1)).toBe('(100 more lines)');
});

test('describes binary values by size, and escapes control characters', () => {
  const bytes = Uint8Array.of(0xff, 0);
  expect(valueDiff(bytes, encodeUtf8('a'))).toEqual(['(binary: 2 bytes -> 1 byte)']);
  expect(diffOf(null, '\x1b[2J')).toEqual(['(binary: 4 bytes)']);
  expect(diffOf('a', '\u202eb\u009b')).toEqual(['-a', '+\\u202eb\\x9b']);
});

test('gives up on long texts that have nothing in common', () => {
  const long = (seed: number): string =>
    Array.from({ length: 20_000 }, (_, i) => `${seed} ${i}`).join('\n');
  expect(diffOf(long(1), long(2))).toEqual([
    expect.stringContaining('(too many changes to show: '),
  ]);
});

test.each([
  ['a\nb\n', 'a\r\nb\r\n', ['(line endings changed from LF to CRLF)']],
  ['{\r\n"a":1}', '{\n"a":1}', ['(line endings changed from CRLF to LF)']],
  ['a\r\n', 'b\n', ['-a', '+b', '(line endings changed from CRLF to LF)']],
  ['a\r\n', 'b\r\n', ['-a', '+b']],
  [
    'a\nb\n',
    'a\r\nb\n',
    ['@@ -1,2 +1,2 @@', '-a', '+a\\r', ' b', '(line endings changed from LF to mixed)'],
  ],
  ['on', 'on\r', ['-on', '+on\\r']],
  ['a\nb', 'a\nb\n', ['(trailing newline added)']],
  ['a\n', 'b', ['-a', '+b', '(trailing newline removed)']],
  ['on', 'on \t', ['-on', '+on \\t']],
  ['a', 'b  ', ['-a', '+b\\x20\\x20']],
  ['\ta', '    a', ['-\\ta', '+    a']],
  ['\ta', '\tb', ['-\ta', '+\tb']],
  ['a b', 'a\u00a0b', ['-a b', '+a\\xa0b']],
  ['on', '\ufeffon', ['-on', '+\\ufeffon']],
  ['caf\u00e9', 'cafe\u0301', ['-caf\u00e9', '+cafe\\u0301']],
  ['a', 'a\u{e0041}', ['-a', '+a\\u{e0041}']],
])('makes the change from %j to %j visible', (before, after, lines) => {
  expect(diffOf(before, after)).toEqual(lines);
});
