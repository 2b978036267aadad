import { createHash, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type EngineOp, Random, encodeUtf8 } from '@conclave/base';
import { openRocks } from './binding.js';
import { CompressedValue } from '@conclave/base';
import { Compression, isCompressible } from './compression.js';
import { compressionDictionary } from './compression-dictionary.js';
import { CompressionSavings } from './compression-savings.js';
import { RocksEngine } from './rocks-engine.js';
import { savedBytes } from './row-format.js';
import { RowReader } from './row-reader.js';
import {
  blobBytes,
  close,
  dataFiles,
  flush,
  get,
  hexText,
  measure,
  put,
  remove,
  scan,
  write,
} from '../testing/engine-driver.js';
import { flipBit, temporaryDirectory } from '../testing/temporary.js';

const seed = Number(process.env['SEED'] ?? 14);
const newDirectory = (): string => path.join(temporaryDirectory(), 's');

test('the dictionary of state format 2 never changes', () => {
  expect(createHash('sha256').update(compressionDictionary()).digest('hex')).toBe(
    'd4702bb3ca887c34a2b3fd62bd9beca14512824fa5dc707899098e1c98384847',
  );
});

test('only values that look random or are small skip compression', () => {
  const random = new Random(14);
  const noise = Buffer.from(Array.from({ length: 4_096 }, () => random.below(256)));
  const compressible = [
    compressionDictionary(),
    Buffer.from(noise.toString('base64')),
    Buffer.concat([noise, Buffer.alloc(2_048)]),
  ];
  expect(compressible.map(isCompressible)).toEqual([true, true, true]);
  expect([noise, Buffer.alloc(1_023)].map(isCompressible)).toEqual([false, false]);
});

test.each([
  ['the thread pool', 20],
  ['the worker thread', 100],
])(
  'values of any size from %s are restored in order, and incompressible ones are left alone',
  async (_path, smallValues) => {
    const compression = new Compression();
    const mixed = Array.from({ length: 12 }, () => [2_000, 300_000, 1_100_000, 1_024]).flat();
    const sizes = [...Array.from({ length: smallValues }, () => 2_000), ...mixed];
    const values = sizes.map((size, i) => Buffer.alloc(size, `v${i}`));
    values.splice(2, 0, randomBytes(3_000));
    const compressed = await compression.compress(values);
    expect(compressed.map((value) => value instanceof CompressedValue)).toEqual(
      values.map((_, i) => i !== 2),
    );
    const stored = compressed.map((value, i) => value ?? (values[i] as Buffer));
    const large = randomBytes(300_000);
    const joined = await compression.join([large, ...stored, Uint8Array.of(1)]);
    expect(Buffer.concat([large, ...values, Uint8Array.of(1)]).equals(joined)).toBe(true);
    await compression.decompress(stored);
    await compression.close();
    expect(stored.findIndex((value, i) => !values[i]?.equals(value as Uint8Array))).toBe(-1);
  },
);

test('files hold compressed values, but sizes count uncompressed bytes', async () => {
  const directory = newDirectory();
  const random = new Random(seed);
  let engine = await RocksEngine.open(directory);
  const keys = Array.from({ length: 100 }, (_, i) => `k${100 + i}`);
  await write(engine, ...keys.map((key) => put(key, hexText(random, 2_000).repeat(5))));
  const expectSizes = async (): Promise<void> => {
    const { total, inUse } = engine.sizeBytes();
    for (const bytes of [total, inUse, (await measure(engine)).bytes]) {
      expect(bytes).toBeGreaterThanOrEqual(1_000_400);
      expect(bytes).toBeLessThan(1_020_000);
    }
  };
  await expectSizes();
  await flush(engine);
  await expectSizes();
  expect(blobBytes(directory)).toBeLessThan(150_000);
  await close(engine);
  engine = await RocksEngine.open(directory);
  await expectSizes();

  const snapshot = engine.snapshot();
  await write(engine, ...keys.map(remove));
  expect((await measure(engine)).bytes).toBeGreaterThanOrEqual(1_000_400);
  snapshot.release();
  expect((await measure(engine)).bytes).toBeLessThan(150_000);
  await close(engine);
});

function randomOp(random: Random, model: Map<string, string>): EngineOp {
  const newKey = (): string => `${random.pick(['a', 'b', 'c'])}${100 + random.below(150)}`;
  const [key, kind] = [newKey(), random.below(100)];
  if (kind < 80) {
    const value = hexText(random, 20).repeat(random.pick([1, 60, 100 + random.below(100)]));
    model.set(key, value);
    return put(key, value);
  }
  if (kind < 99) {
    model.delete(key);
    return remove(key);
  }
  const lo = random.pick(['', key, key, key]);
  const hi = newKey();
  for (const found of model.keys()) if (lo <= found && found < hi) model.delete(found);
  return { type: 'delete-range', lo: encodeUtf8(lo), hi: encodeUtf8(hi) };
}

test(`random batches match a map, and the saved bytes are exact (SEED=${seed})`, async () => {
  const directory = newDirectory();
  const random = new Random(seed);
  const model = new Map<string, string>();
  for (let round = 0; round < 4; round++) {
    const engine = await RocksEngine.open(directory, undefined, { memoryBytes: 0 });
    for (let batch = 0; batch < 15; batch++) {
      const length = random.pick([1, 20, 300]);
      const ops = Array.from({ length }, () => randomOp(random, model));
      expect(await write(engine, ...ops)).toBe('ok');
    }
    const keys = [...model.keys()].toSorted();
    expect(await scan(engine, '', null)).toBe(keys.map((k) => `${k}=${model.get(k)}`).join(' '));
    expect(await get(engine, ...keys)).toBe(keys.map((key) => model.get(key)).join(' '));
    await flush(engine);
    await close(engine);

    const database = await openRocks(directory, {});
    const reader = new RowReader(database, directory);
    const stored = await reader.get(keys.map(encodeUtf8));
    const { bytes } = await CompressionSavings.load(reader);
    await database.close();
    expect(bytes).toBe(stored.reduce((sum, value) => sum + savedBytes(value), 0));
  }
});

describe('a blob file', () => {
  async function filled(): Promise<{ directory: string; file: string }> {
    const directory = newDirectory();
    const engine = await RocksEngine.open(directory);
    await write(engine, put('a', hexText(new Random(seed), 4_000)));
    await flush(engine);
    await close(engine);
    return { directory, file: dataFiles(directory, '.blob')[0] as string };
  }

  test('with a flipped bit fails gets and scans', async () => {
    const { directory, file } = await filled();
    flipBit(file, 1_000, 16);
    for (const isScan of [false, true]) {
      const engine = await RocksEngine.open(directory);
      expect(await (isScan ? scan(engine, '', null) : get(engine, 'a'))).toBe('ECORRUPT');
      await close(engine);
    }
  });

  test('that is truncated or missing is rejected on opening', async () => {
    const { directory, file } = await filled();
    fs.truncateSync(file, 100);
    await expect(RocksEngine.open(directory)).rejects.toThrow(/corrupt: \d+.blob has 100 bytes/);
    fs.rmSync(file);
    await expect(RocksEngine.open(directory)).rejects.toThrow(/corrupt: \d+.blob is missing/);
  });
});
