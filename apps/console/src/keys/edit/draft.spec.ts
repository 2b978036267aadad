import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  toDraft,
  findSyntaxError,
  detectLanguage,
  draftToValue,
  formAfterCrlfPaste,
} from './draft.js';

function edited(text: string, change: (text: string) => string): string {
  const draft = toDraft(encodeUtf8(text));
  const value = draftToValue({ ...draft, text: change(draft.text) });
  return typeof value === 'string' ? `error: ${value}` : decodeUtf8(value);
}

test.each([
  '',
  'a',
  'a\n',
  'a\r\nb\r\n',
  'a\r\nb\n',
  'old\rMac',
  '\0\x1b',
  '{"a":1,"b":[1,2]}',
  '{"a": 1, "b": [1, 2]}\n',
  '{ "a":1}',
  '{\n  "a": 1\n}\n',
  '{"n":12345678901234567890}\r\n',
])('preserves the unedited value %j', (text) => {
  expect(edited(text, (same) => same)).toBe(text);
});

test('saves single-line JSON on one line, unless it is no longer valid', () => {
  expect(toDraft(encodeUtf8('{"a":1}')).text).toBe('{\n  "a": 1\n}');
  expect(edited('{"a":1}', (text) => text.replace('1', '2'))).toBe('{"a":2}');
  expect(edited('{"a": 1, "b": 2}\n', (text) => text.replace('1', '[7]'))).toBe(
    '{"a": [7], "b": 2}\n',
  );
  expect(edited('{"a":1}', () => '{"a":\n')).toBe('{"a":\n');
});

test.each([
  ['', 'x\r\ny'],
  ['one line', 'x\r\ny'],
  ['a\r\nb', 'x\r\ny'],
  ['a\nb', 'x\ny'],
  ['{"a":1}', 'x\ny'],
])('saves CRLF that is pasted over %j as %j', (stored, saved) => {
  const { text, form } = toDraft(encodeUtf8(stored));
  const value = draftToValue({ text: 'x\ny', form: formAfterCrlfPaste(form, text) });
  expect(value).toEqual(encodeUtf8(saved));
});

test('edits binary values in hex', () => {
  const draft = toDraft(Uint8Array.of(255, 0));
  expect(draft.text).toBe('ff 00\n');
  expect(draftToValue({ ...draft, text: 'ff 01' })).toEqual(Uint8Array.of(255, 1));
  expect(draftToValue({ ...draft, text: 'ff 0' })).toContain('odd number of hexadecimal digits');
});

test('reports syntax errors', async () => {
  expect(await findSyntaxError('{"a":1}', 'json')).toBeNull();
  expect(await findSyntaxError('{"a":}', 'json')).toContain('JSON');
  expect(await findSyntaxError('a: 1\n---\nb: 2\n', 'yaml')).toBeNull();
  expect(await findSyntaxError('a: [1\n', 'yaml')).toContain('line 2');
  expect(await findSyntaxError('a: [1\n', 'text')).toBeNull();
});

test('detects the language from the key name or the start of the value', () => {
  expect(['a.json', 'a.yml', 'a'].map((name) => detectLanguage(name, 'x'))).toEqual([
    'json',
    'yaml',
    'text',
  ]);
  expect(['{"a', '[1', '{{ a }}', '[info] up'].map((text) => detectLanguage('a', text))).toEqual([
    'json',
    'json',
    'text',
    'text',
  ]);
});
