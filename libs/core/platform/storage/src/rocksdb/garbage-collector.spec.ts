import * as path from 'node:path';
import { Random } from '@conclave/base';
import { FORCE_LOWEST, type RocksWriteBatch, openRocks } from './binding.js';
import { countFilesToRewrite } from './blob-files.js';
import { GarbageCollector } from './garbage-collector.js';
import { rocksOptions } from './open-database.js';
import { TableSizes } from './table-sizes.js';
import { RocksEngine } from './rocks-engine.js';
import {
  blobBytes,
  close,
  dataFiles,
  flush,
  get,
  hexText,
  put,
  reclaim,
  remove,
  write,
} from '../testing/engine-driver.js';
import { temporaryDirectory } from '../testing/temporary.js';

const MIB = 1024 * 1024;

test.each([
  [[0, 0, 0], 0.2, 0],
  [[10, 10, 10], 0.2, 0],
  [[40, 30, 10, 0], 0.15, 1],
  [[0, 0, 90, 0], 0.2, 3],
  [[60, 55, 0, 0, 0, 0, 0, 0], 0.2, 2],
  [[0, 1, 0], 0, 2],
])('with %j percent garbage and a limit of %d, %d files are rewritten', (garbage, max, count) => {
  const files = garbage.map((garbageBytes) => ({ name: '', bytes: 100, garbageBytes }));
  expect(countFilesToRewrite(files, max)).toBe(count);
});

test('reclaiming rewrites only the oldest blob files, and only if much is garbage', async () => {
  const directory = path.join(temporaryDirectory(), 's');
  const engine = await RocksEngine.open(directory);
  const value = hexText(new Random(1), 4_000);
  const keysOf = (file: number, count: number): string[] =>
    Array.from({ length: count }, (_, i) => `k${file}/${i}`);
  for (let file = 0; file < 3; file++) {
    await write(engine, ...keysOf(file, 20).map((key) => put(key, value)));
    await flush(engine);
  }
  const [files, rowBytes] = [dataFiles(directory, '.blob'), blobBytes(directory) / 60];
  const kept = (): boolean[] => files.map((file) => dataFiles(directory, '.blob').includes(file));

  await write(engine, ...keysOf(1, 3).map(remove));
  await reclaim(engine);
  expect(kept()).toEqual([true, true, true]);
  const { total, inUse } = engine.sizeBytes();
  expect((total - inUse) / rowBytes).toBeCloseTo(3, 0);

  await write(engine, ...keysOf(0, 15).map(remove));
  await reclaim(engine);
  expect(kept()).toEqual([false, true, true]);

  await reclaim(engine, true);
  expect(kept()).toEqual([false, false, true]);
  expect(blobBytes(directory) / rowBytes).toBeCloseTo(42, 0);
  expect(await get(engine, 'k0/14', 'k0/15', 'k1/3')).toBe(`- ${value} ${value}`);
  await close(engine);
});

test('garbage that RocksDB finds in its own compactions is collected without a reclaim', async () => {
  const directory = path.join(temporaryDirectory(), 's');
  const database = await openRocks(directory, { ...rocksOptions({}), createIfMissing: true });
  const sizes = new TableSizes(database);
  const collector = new GarbageCollector(database, sizes);
  const collectAfter = async (change: (batch: RocksWriteBatch) => void): Promise<number> => {
    const batch = database.write({ autoDestroy: true });
    change(batch);
    await batch.flush();
    await database.flush();
    await database.compactRange(FORCE_LOWEST);
    await sizes.measure();
    await collector.collectIfNeeded();
    return Math.round(blobBytes(directory) / MIB);
  };
  const fill = (batch: RocksWriteBatch): void =>
    [1, 2, 9].forEach((size) => batch.tryPut(Uint8Array.of(size), new Uint8Array(size * MIB)));
  expect(await collectAfter(fill)).toBe(12);
  expect(await collectAfter((batch) => batch.tryDelete(Uint8Array.of(1)))).toBe(12);
  expect(await collectAfter((batch) => batch.tryDelete(Uint8Array.of(9)))).toBe(2);
  await database.close();
});
