import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { toDraft, findSyntaxError, detectLanguage, draftToValue } from './draft.js';

function edited(text: string, change: (text: string) => string): string {
  const draft = toDraft(encodeUtf8(text));
  const value = draftToValue({ ...draft, text: change(draft.text) });
  return typeof value === 'string' ? `fault: ${value}` : decodeUtf8(value);
}

test.each([
  ...['', 'a', 'a\n', 'a\r\nb\r\n', 'a\r\nb\n', 'old\rMac', '\0\x1b', '{"a":1,"b":[1,2]}'],
  ...['{"a": 1, "b": [1, 2]}\n', '{ "a":1}', '{\n  "a": 1\n}\n', '{"n":12345678901234567890}\r\n'],
])('%j that nobody edits stays as it is', (text) => {
  expect(edited(text, (same) => same)).toBe(text);
});

test('JSON of one line is edited as lines and stays in one, unless it is no JSON any more', () => {
  expect(toDraft(encodeUtf8('{"a":1}')).text).toBe('{\n  "a": 1\n}');
  expect(edited('{"a":1}', (text) => text.replace('1', '2'))).toBe('{"a":2}');
  expect(edited('{"a": 1, "b": 2}\n', (text) => text.replace('1', '[7]'))).toBe(
    '{"a": [7], "b": 2}\n',
  );
  expect(edited('{"a":1}', () => '{"a":\n')).toBe('{"a":\n');
});

test('bytes are edited as digits', () => {
  const draft = toDraft(Uint8Array.of(255, 0));
  expect(draft.text).toBe('ff 00\n');
  expect(draftToValue({ ...draft, text: 'ff 01' })).toEqual(Uint8Array.of(255, 1));
  expect(draftToValue({ ...draft, text: 'ff 0' })).toContain('odd number of hexadecimal digits');
});

test('what does not parse is said to be so', async () => {
  expect(await findSyntaxError('{"a":1}', 'json')).toBeNull();
  expect(await findSyntaxError('{"a":}', 'json')).toContain('JSON');
  expect(await findSyntaxError('a: 1\n---\nb: 2\n', 'yaml')).toBeNull();
  expect(await findSyntaxError('a: [1\n', 'yaml')).toContain('line 2');
  expect(await findSyntaxError('a: [1\n', 'text')).toBeNull();
});

test('what a new value is meant to be is seen by its name or its beginning', () => {
  expect(['a.json', 'a.yml', 'a'].map((name) => detectLanguage(name, 'x'))).toEqual([
    ...['json', 'yaml', 'text'],
  ]);
  expect(['{"a', '[1', '{{ a }}', '[info] up'].map((text) => detectLanguage('a', text))).toEqual([
    ...['json', 'json', 'text', 'text'],
  ]);
});
