import { encodeUtf8 } from '@conclave/base';
import { KeyValue } from '@conclave/wire';
import { entryLine, exportHeaderLine, readRecord } from './export-format.js';

const readLine = (text: string): unknown => readRecord(JSON.parse(text));

function lineOf(key: Uint8Array, value: Uint8Array): string {
  return entryLine(KeyValue.create({ key, value, createRevision: 1, modRevision: 2, version: 2 }));
}

test.each([
  ['text', encodeUtf8('app/ü😀'), encodeUtf8('{"a": "b"}\n')],
  ['every byte', Uint8Array.from({ length: 256 }, (_, i) => i), new Uint8Array(0)],
  [
    'control characters and a lone surrogate',
    encodeUtf8('\0\x1b[2J\u202e\u2028\ufeff'),
    Uint8Array.of(0xed, 0xa0, 0x80),
  ],
])('round-trips %s without emitting control characters', (_name, key, value) => {
  const line = lineOf(key, value);
  // oxlint-disable-next-line no-control-regex
  expect(line).toMatch(/^[^\x00-\x1f\x7f-\x9f\u2028-\u202e]*$/);
  expect(readLine(line)).toEqual({ type: 'entry', entry: { key, value, hasLease: false } });
});

test('matches the documented format', () => {
  const kv = KeyValue.create({
    key: encodeUtf8('app/b'),
    value: Uint8Array.of(255),
    lease: 0x694dn,
    createRevision: 8,
    modRevision: 8,
    version: 1,
  });
  expect(entryLine(kv)).toBe(
    '{"key":"app/b","value_base64":"/w==","create_revision":8,"mod_revision":8,"version":1,"lease":"694d"}',
  );
  const head = { revision: 123, keys: 2, prefix: encodeUtf8('app/') };
  expect(exportHeaderLine(head)).toBe(
    '{"format":"conclave-keys","version":1,"revision":123,"keys":2,"prefix":"app/"}',
  );
  expect(readLine(exportHeaderLine(head))).toEqual({ type: 'head', head });
});

test.each([
  ['1', 'expected a JSON object'],
  ['{"key":"a"}', 'missing "value" or "value_base64"'],
  ['{"key":"a","value":{"b":1}}', '"value" must be a string, got {"b":1}'],
  ['{"key":"a","value":"b","value_base64":"Yg=="}', 'cannot both be set'],
  ['{"key":"a","value_base64":"Yg"}', '"value_base64" must be a padded base64 string'],
  ['{"key":"","value":"b"}', 'the key must not be empty'],
  ['{"format":"other","version":1}', 'unknown format "other"'],
  ['{"format":"conclave-keys","version":2}', 'upgrade conclavectl'],
])('%s is rejected', (text, why) => {
  expect(readLine(text)).toContain(why);
});
