import * as path from 'node:path';
import { type EngineOp, type EngineSnapshot, encodeUtf8 } from '@conclave/base';
import { RocksEngine } from './rocks-engine.js';
import { openRocks } from './binding.js';
import { RowReader } from './row-reader.js';
import { close, flush, put, remove, scan, write } from '../testing/engine-driver.js';
import { temporaryDirectory } from '../testing/temporary.js';

/** Inserts the keys `prefix`1 and `prefix`2, and calls `before` first. */
function insert(prefix: string, before: () => void = () => {}): EngineOp {
  const rows = [1, 2].map((i) => ({ key: encodeUtf8(prefix + i), value: encodeUtf8('x') }));
  const [lo, hi] = [encodeUtf8(`${prefix}0`), encodeUtf8(`${prefix}9`)];
  const produce = (): typeof rows => {
    before();
    return rows;
  };
  return { type: 'insert', lo, hi, rows: produce };
}

test('a snapshot taken between the parts of a batch has none of them', async () => {
  const directory = path.join(temporaryDirectory(), 'state');
  const engine = await RocksEngine.open(directory);
  await write(engine, put('a', '1'));
  const snapshots: EngineSnapshot[] = [];
  const second = insert('c', () => void snapshots.push(engine.snapshot()));
  await write(engine, put('a', '2'), insert('b'), second, remove('b2'));
  snapshots.push(engine.snapshot());
  const complete = 'a=2 b1=x c1=x c2=x';
  expect(await Promise.all(snapshots.map((view) => scan(view, '', null)))).toEqual([
    'a=1',
    complete,
  ]);
  for (const snapshot of snapshots) snapshot.release();
  await flush(engine);
  await close(engine);
  const reopened = await RocksEngine.open(directory);
  expect(await scan(reopened, '', null)).toBe(complete);
  await close(reopened);
});

test('opening a state removes the flushed parts of an incomplete batch', async () => {
  const directory = path.join(temporaryDirectory(), 'state');
  const engine = await RocksEngine.open(directory);
  await write(engine, put('a', '1'));
  const crash = insert('c', () => {
    throw new Error('crash');
  });
  await write(engine, put('a', '2'), insert('b'), crash);
  await close(engine);
  // RocksDB recovers its own log here, which has the effect of a flush before the crash.
  const database = await openRocks(directory, {});
  await database.flush();
  expect((await new RowReader(database, directory).scan(encodeUtf8('b'), null, 9)).length).toBe(3);
  await database.close();
  const reopened = await RocksEngine.open(directory);
  expect(await scan(reopened, '', null)).toBe('a=1');
  await close(reopened);
});
