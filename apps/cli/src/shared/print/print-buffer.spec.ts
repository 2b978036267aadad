import { EMPTY_BYTES, encodeUtf8 } from '@conclave/base';
import { KeyValue, RangeResponse } from '@conclave/wire';
import { FIELDS } from './fields.js';
import { writeJson } from './json.js';
import { PrintBuffer, type Writer } from './print-buffer.js';
import { SIMPLE } from './simple.js';

const MiB = 1024 * 1024;
const kvs = Array.from({ length: 40 }, (_, i) =>
  KeyValue.create({ key: encodeUtf8(`k${i}`), value: new Uint8Array(100_000).fill(97 + (i % 26)) }),
);
const response = RangeResponse.create({ kvs });
const write = (writers: typeof SIMPLE): Writer<RangeResponse> =>
  writers.get(RangeResponse.typeName) as Writer<RangeResponse>;

test.each<[string, Writer<RangeResponse>]>([
  ['simple', write(SIMPLE)],
  ['fields', write(FIELDS)],
  ['json', (message, buffer) => writeJson(RangeResponse.typeName, message, buffer)],
])('writes a large response as %s in order and in bounded chunks', (format, writer) => {
  const chunks: Uint8Array[] = [];
  const buffer = new PrintBuffer(false, { bytes: (bytes) => chunks.push(bytes) });
  writer(response, buffer);
  buffer.end();
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(MiB + 200_000);
  const text = Buffer.concat(chunks).toString();
  const shown =
    format === 'json'
      ? (JSON.parse(text) as { kvs: { key: string; value: string }[] }).kvs.flatMap((kv) =>
          [kv.key, kv.value].map((field) => Buffer.from(field, 'base64').toString()),
        )
      : [...text.matchAll(/^(?:"(?:Key|Value)" : ")?([a-z]\d+|[a-z]{9,})"?$/gm)].map(
          ([, all]) => all,
        );
  const whole = kvs.flatMap(({ key, value }) =>
    [key, value].map((one) => Buffer.from(one).toString()),
  );
  // Compare manually, because the diff of a failed matcher would have megabytes.
  expect(shown.join() === whole.join()).toBe(true);
});

test('prints an empty response as an empty object', () => {
  const chunks: Uint8Array[] = [];
  const buffer = new PrintBuffer(false, { bytes: (bytes) => chunks.push(bytes) });
  writeJson(
    RangeResponse.typeName,
    RangeResponse.create({ kvs: [KeyValue.create({ key: EMPTY_BYTES })] }),
    buffer,
  );
  writeJson(RangeResponse.typeName, RangeResponse.create(), buffer);
  buffer.end();
  expect(Buffer.concat(chunks).toString()).toBe('{"kvs":[{}]}\n{}\n');
});
