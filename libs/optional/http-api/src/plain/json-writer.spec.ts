import { isUtf8 } from 'node:buffer';
import { Random, quoteText } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { KeyValue } from '@conclave/wire';
import { JsonWriter } from './json-writer.js';

const SEED = testSeed(process.env);
const TEXTS = [
  'a',
  'plain text',
  '"',
  '\\',
  '\n',
  '\0',
  '\x7f',
  '<&>',
  'ü',
  '\x85',
  '\u2027\u2028\u2029',
  '\u{1f512}',
];
const PARTS = [...TEXTS.map((text) => Buffer.from(text)), Buffer.of(0xc2), Buffer.of(0xff)];

function field(name: string, bytes: Buffer): string {
  if (!isUtf8(bytes)) return `"${name}Base64":"${bytes.toString('base64')}"`;
  return `"${name}":${quoteText(bytes.toString()).replaceAll('\x85', '\\u0085')}`;
}

test(`any bytes give the same JSON as through strings, with seed ${SEED}`, () => {
  const random = new Random(SEED);
  const someBytes = (): Buffer => {
    const parts = random.chance(0.8) ? PARTS.slice(0, -2) : PARTS;
    const length = random.below(random.pick([3, 10, 300]));
    return Buffer.concat(Array.from({ length }, () => random.pick(parts)));
  };
  for (let round = 0; round < 300; round++) {
    const entries = Array.from({ length: random.below(6) }, () => ({
      key: someBytes(),
      value: someBytes(),
      modRevision: 1 + random.below(1e9) * 1e5,
    }));
    const writer = new JsonWriter(entries.map((one) => KeyValue.create(one)));
    let expected = '';
    for (const one of entries) {
      writer.entry(KeyValue.create(one)).deletion(KeyValue.create(one)).folder(one.key);
      const [key, revision] = [field('key', one.key), `"revision":${one.modRevision}`];
      expected += `{${key},${field('value', one.value)},${revision}}{${key},${revision}}{${key}}`;
    }
    expect(writer.finish().toString()).toBe(expected);
  }
});

test.each([0, 100, 100_000])('the result for a value of %d bytes retains little else', (length) => {
  const entry = KeyValue.create({ key: Buffer.from('a'), value: Buffer.alloc(length, 'v') });
  const json = new JsonWriter([entry]).entry(entry).finish();
  expect(json.buffer.byteLength).toBeLessThanOrEqual(1.25 * json.length);
});
