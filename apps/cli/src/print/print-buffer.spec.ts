import { EMPTY_BYTES, encodeUtf8 } from '@conclave/base';
import { KeyValue, RangeResponse } from '@conclave/wire';
import { FIELDS } from './fields.js';
import { writeJson } from './json.js';
import { Page, type Writer } from './print-buffer.js';
import { SIMPLE } from './simple.js';

const MiB = 1024 * 1024;
const kvs = Array.from({ length: 40 }, (_, i) =>
  KeyValue.create({ key: encodeUtf8(`k${i}`), value: new Uint8Array(100_000).fill(97 + (i % 26)) }),
);
const answer = RangeResponse.create({ kvs });
const write = (writers: typeof SIMPLE): Writer<RangeResponse> =>
  writers.get(RangeResponse.typeName) as Writer<RangeResponse>;

test.each<[string, Writer<RangeResponse>]>([
  ['simple', write(SIMPLE)],
  ['fields', write(FIELDS)],
  ['json', (message, page) => writeJson(RangeResponse.typeName, message, page)],
])('writes a large response as %s in order and in bounded chunks', (form, writer) => {
  const pieces: Uint8Array[] = [];
  const page = new Page(false, { bytes: (bytes) => pieces.push(bytes) });
  writer(answer, page);
  page.end();
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(MiB + 200_000);
  const text = Buffer.concat(pieces).toString();
  const shown =
    form === 'json'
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
  const pieces: Uint8Array[] = [];
  const page = new Page(false, { bytes: (bytes) => pieces.push(bytes) });
  writeJson(
    RangeResponse.typeName,
    RangeResponse.create({ kvs: [KeyValue.create({ key: EMPTY_BYTES })] }),
    page,
  );
  writeJson(RangeResponse.typeName, RangeResponse.create(), page);
  page.end();
  expect(Buffer.concat(pieces).toString()).toBe('{"kvs":[{}]}\n{}\n');
});
