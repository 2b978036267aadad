/**
 * Checks the parts of `rocksdb-native` and RocksDB that the engine uses although they are not a
 * public API. If a test fails after an upgrade, adapt the file that its name mentions.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { temporaryDirectory } from '../testing/temporary.js';
import { type RocksDatabase, multiGet, openRocks, setReadAhead } from './binding.js';
import { listBlobFiles } from './blob-files.js';

const KEY = Buffer.from('key');
const VALUE = Buffer.alloc(1_000, 'v');

let directory: string;
let database: RocksDatabase;

beforeAll(async () => {
  directory = temporaryDirectory();
  database = await openRocks(directory, { enableBlobFiles: true, minBlobSize: 100 });
  const batch = database.write({ autoDestroy: true });
  batch.tryPut(KEY, VALUE);
  await batch.flush();
  await database.flush();
});

afterAll(() => database.close());

describe('multiGet in binding.ts', () => {
  /** A batch with the public methods that `multiGet` replaces. */
  const newBatch = () =>
    database.read({ autoDestroy: true }) as ReturnType<RocksDatabase['read']> & {
      get(key: Uint8Array): Promise<Buffer>;
      destroy(): void;
    };

  test.each(['_resize', '_onread', '_onfinished'])('a read batch has the method %s', (name) => {
    const batch = newBatch();
    const method: unknown = Reflect.get(batch, name);
    batch.destroy();
    expect(typeof method).toBe('function');
  });

  test('the public get adds { type: 1, key, columnFamily } to _operations', async () => {
    const batch = newBatch();
    const read = batch.get(KEY);
    const operations = batch._operations.map(({ type, key, columnFamily }) => ({
      type,
      key,
      hasHandle: columnFamily !== undefined && columnFamily === batch._db._columnFamily._handle,
    }));
    batch.tryFlush();
    await read;
    expect(operations).toEqual([{ type: 1, key: KEY, hasHandle: true }]);
  });

  test('_onread receives an ArrayBuffer or null per key, also after _resize', async () => {
    const missing = Array.from({ length: 40 }, (_, i) => Buffer.from(`missing${i}`));
    // The second read reuses the first one's batch, which has a smaller capacity.
    for (const others of [[], missing.slice(0, 15), missing]) {
      const [first, ...rest] = await multiGet(database, [KEY, ...others]);
      expect(Object.prototype.toString.call(first)).toBe('[object ArrayBuffer]');
      expect(Buffer.from(first as ArrayBuffer)).toEqual(VALUE);
      expect(rest).toEqual(others.map(() => null));
    }
  });
});

test('setReadAhead in binding.ts: an iterator buffers 16 rows by default', async () => {
  const iterator = database.iterator({}, { capacity: 1 });
  const initial = iterator._readableState.highWaterMark;
  setReadAhead(iterator, 16);
  const changed = iterator._readableState.highWaterMark;
  await new Promise<void>((closed) => {
    iterator.on('close', closed);
    iterator.destroy();
  });
  expect(changed).toBe(initial);
});

test('blob-files.ts: rocksdb.sstables lists blob files, which have 62 bytes of framing', async () => {
  const [file, ...others] = await listBlobFiles(database);
  expect([file?.garbageBytes, others]).toEqual([0, []]);
  expect(fs.statSync(path.join(directory, `${file?.name}`)).size).toBe(Number(file?.bytes) + 62);
});

test.each(['# entries', '# deletions', 'raw key size', 'raw value size'])(
  'table-sizes.ts: rocksdb.aggregated-table-properties reports "%s"',
  async (name) => {
    const text = await database.getProperty('rocksdb.aggregated-table-properties');
    expect(text).toMatch(new RegExp(`(^|; )${name}=\\d+;`));
  },
);
