import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { DiskFailure } from '@conclave/base';
import { UncachedReader } from '../files/uncached-reader.js';
import { IncomingDirectory } from '../member/state-files.js';
import { temporaryDirectory } from '../testing/temporary.js';
import { openRocks } from './binding.js';
import { rocksOptions } from './open-database.js';
import { RocksEngine } from './rocks-engine.js';
import { hasUnrecordedWrites, preserveUnrecordedWrites } from './torn-manifest.js';
import { allRows, verifyState } from './verify-state.js';

const KEYS = Array.from({ length: 2_500 }, (_, n) => Uint8Array.of(1, n >> 8, n & 255));

let directory: string;
let unflushedManifest: Buffer;

const find = (pattern: string): string =>
  path.join(directory, fs.readdirSync(directory).find((name) => name.includes(pattern)) as string);
const files = (): unknown[] =>
  fs.readdirSync(directory).map((name) => [name, fs.statSync(path.join(directory, name)).mtimeMs]);
const close = (engine: RocksEngine): Promise<DiskFailure | null> =>
  new Promise((done) => engine.close(done));

function flip(pattern: string, share: number): void {
  const bytes = fs.readFileSync(find(pattern));
  const at = Math.floor((bytes.length - 1) * share);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  fs.writeFileSync(find(pattern), bytes);
}

async function readAll(engine: RocksEngine): Promise<string | undefined> {
  for (let at = 0; at < KEYS.length; at += 500)
    await new Promise((done) => engine.get(KEYS.slice(at, at + 500), done));
  return (await close(engine))?.code;
}

beforeEach(async () => {
  directory = path.join(temporaryDirectory(), 'incoming', 'state');
  const engine = await RocksEngine.open(directory);
  unflushedManifest = fs.readFileSync(find('MANIFEST'));
  const ops = KEYS.map(
    (key, n) => ({ type: 'put', key, value: randomBytes(n % 100 ? 20 : 900) }) as const,
  );
  await new Promise((done) => engine.write(ops, done));
  await new Promise((done) => engine.flush(done));
  await close(engine);
});

afterEach(() => jest.restoreAllMocks());

test('an intact state is verified without a change, also while it is open', async () => {
  const before = files();
  expect(await verifyState(directory, allRows())).toEqual({ type: 'intact' });
  expect(files()).toEqual(before);
  const engine = await RocksEngine.open(directory);
  expect(await verifyState(directory, allRows())).toEqual({ type: 'intact' });
  expect(await readAll(engine)).toBeUndefined();
});

test.each([
  ['.blob', 0],
  ['.blob', 0.9],
  ['.blob', 1],
  ['.sst', 0.8],
])('a bit in %s at %d is damage for a read, the verifier and a snapshot', async (name, share) => {
  flip(name, share);
  expect(await readAll(await RocksEngine.open(directory))).toBe('ECORRUPT');
  expect(await verifyState(directory, allRows())).toMatchObject({ type: 'damaged', part: 'state' });
  const target = path.join(temporaryDirectory(), 'state-2');
  const incoming = await IncomingDirectory.open(path.dirname(directory), target, {});
  expect(await new Promise((done) => incoming.publish(done))).toMatchObject({ code: 'corrupt' });
  expect(fs.existsSync(target)).toBe(false);
});

test('damage that a compaction finds is reported as such', async () => {
  flip('.sst', 0.5);
  const engine = await RocksEngine.open(directory);
  await new Promise((done) => engine.reclaim(done, true));
  expect(await close(engine)).toMatchObject({ code: 'ECORRUPT' });
});

test.each(['.sst', '.blob', 'MANIFEST'])('a failure to open %s is not damage', async (name) => {
  const file = find(name);
  fs.rmSync(file);
  fs.symlinkSync(file, file);
  expect(await verifyState(directory, allRows())).toMatchObject({ type: 'unknown' });
  await expect(RocksEngine.open(directory)).rejects.not.toMatchObject({ code: 'corrupt' });
});

test.each(['.sst', '.blob'])(
  'damage to %s is found while the page cache hides it',
  async (name) => {
    const reader = new UncachedReader();
    const verify = () => verifyState(directory, allRows(undefined, 0, reader));
    expect(await verify()).toEqual({ type: 'intact' });
    const read = reader.read.bind(reader);
    reader.read = async (file, at, length) =>
      (await read(file, at, length)).fill(0xa5, 0, file.endsWith(name) && at === 0 ? 8 : 0);
    expect(await verify()).toMatchObject({
      type: 'damaged',
      message: expect.stringContaining(name),
    });
  },
);

test('an unreadable file is reported, and hides no damage in another', async () => {
  const reader = new UncachedReader();
  const read = reader.read.bind(reader);
  const verify = (damagedBytes: number) => {
    reader.read = async (file, at, length) => {
      if (file.endsWith('.sst')) throw Object.assign(new Error(), { code: 'EIO', syscall: 'read' });
      return (await read(file, at, length)).fill(0xa5, 0, damagedBytes);
    };
    return verifyState(directory, allRows(undefined, 0, reader));
  };
  expect(await verify(0)).toEqual({
    type: 'unknown',
    message: expect.stringContaining('check the disk'),
  });
  expect(await verify(8)).toMatchObject({ type: 'damaged' });
});

test.each([0, 20, 52])(
  'damage to byte %d of a footer is found while the page cache hides it',
  async (byte) => {
    const reader = new UncachedReader();
    const read = reader.read.bind(reader);
    const footer = fs.statSync(find('.sst')).size - 53;
    reader.read = async (file, at, length) =>
      (await read(file, at, length)).map((one, i) =>
        file.endsWith('.sst') && at + i === footer + byte ? ~one : one,
      );
    expect(await verifyState(directory, allRows(undefined, 0, reader))).toMatchObject({
      type: 'damaged',
    });
  },
);

test('files that a compaction deletes during a scrub are not damage', async () => {
  const [table, blob] = [find('.sst'), find('.blob')];
  const database = await openRocks(directory, rocksOptions({}));
  const compact = async (): Promise<void> => {
    const batch = database.write({ autoDestroy: true });
    batch.tryDeleteRange(Buffer.of(1), Buffer.of(2));
    await batch.flush();
    await database.flush();
    await database.compactRange({});
    await database.close();
  };
  const reader = new UncachedReader();
  const read = reader.read.bind(reader);
  jest
    .spyOn(reader, 'read')
    .mockImplementationOnce((...parts) => compact().then(() => read(...parts)));
  // A second attempt would list the new files, and so hide a false verdict.
  const check = jest.fn(allRows(undefined, 0, reader));
  expect(await verifyState(directory, check)).toEqual({ type: 'intact' });
  expect(check).toHaveBeenCalledTimes(1);
  expect([table, blob].filter((file) => fs.existsSync(file))).toEqual([]);
});

test('a table of another format is not checked, and hides no damage in another file', async () => {
  const database = await openRocks(directory, {
    ...rocksOptions({}),
    ...{ tableFormatVersion: 5 },
  });
  const batch = database.write({ autoDestroy: true });
  batch.tryPut(Buffer.of(3), Buffer.of(3));
  await batch.flush();
  await database.flush();
  await database.close();
  expect(await verifyState(directory, allRows(undefined, 0, new UncachedReader()))).toEqual({
    type: 'unknown',
    message: expect.stringContaining('does not support its format'),
  });
  flip('.blob', 0.5);
  expect(await verifyState(directory, allRows())).toMatchObject({ type: 'damaged' });
});

describe('after a range deletion of all rows', () => {
  let names: string[];
  const publish = async (): Promise<DiskFailure | null> => {
    const target = path.join(temporaryDirectory(), 'state-2');
    const incoming = await IncomingDirectory.open(path.dirname(directory), target, {});
    return new Promise((done) =>
      incoming.publish((failure, engine) => (engine ? engine.close(done) : done(failure))),
    );
  };

  beforeEach(async () => {
    const database = await openRocks(directory, rocksOptions({}));
    const batch = database.write({ autoDestroy: true });
    batch.tryDeleteRange(Buffer.of(0), Buffer.of(255));
    await batch.flush();
    await database.flush();
    await database.close();
    names = fs.readdirSync(directory).filter((name) => /sst|blob/.test(name));
  });

  test('an intact state is installed as a snapshot', async () => {
    expect(names).toHaveLength(3);
    expect(await publish()).toBeNull();
  });

  test('a bit anywhere in any file is damage', async () => {
    for (const name of names) {
      for (let tenths = 0; tenths <= 10; tenths++) {
        flip(name, tenths / 10);
        const { type } = await verifyState(directory, allRows());
        expect({ name, tenths, type }).toEqual({ name, tenths, type: 'damaged' });
        flip(name, tenths / 10);
      }
    }
  });

  test('damage in deleted rows is reported by a compaction, and not installed as a snapshot', async () => {
    flip('.sst', 0.5);
    const engine = await RocksEngine.open(directory);
    await new Promise((done) => engine.reclaim(done, true));
    expect(await close(engine)).toMatchObject({ code: 'ECORRUPT' });
    expect(await publish()).toMatchObject({ code: 'corrupt' });
  });
});

test('a lack of descriptors is not damage, and no check starts near the limit', async () => {
  const error = Object.assign(new Error(`${find('.sst')}: Too many open files`), { code: 'EIO' });
  const check = jest.fn(() => Promise.reject(error));
  expect(await verifyState(directory, check)).toMatchObject({ type: 'unknown' });
  jest.spyOn(fs.promises, 'readFile').mockResolvedValueOnce('Max open files  20  20  files');
  expect(await verifyState(directory, check)).toEqual({
    type: 'unknown',
    message: expect.stringContaining('raise the limit'),
  });
  expect(check).toHaveBeenCalledTimes(1);
});

test('an aborted check has no verdict', async () => {
  expect(await verifyState(directory, allRows(AbortSignal.abort()))).toMatchObject({
    type: 'unknown',
  });
});

test('a lost CURRENT is rewritten, and no database is created over tables', async () => {
  const table = find('.sst');
  fs.rmSync(find('CURRENT'));
  const repairs: string[] = [];
  await close(await RocksEngine.open(directory, (what) => repairs.push(what)));
  expect(repairs).toHaveLength(1);
  for (const name of ['CURRENT', 'MANIFEST']) fs.rmSync(find(name));
  await expect(RocksEngine.open(directory)).rejects.toMatchObject({ code: 'corrupt' });
  expect(fs.existsSync(table)).toBe(true);
});

test('a state that must exist is not created', async () => {
  const opened = RocksEngine.open(temporaryDirectory(), undefined, { mustExist: true });
  await expect(opened).rejects.toMatchObject({ code: 'missing' });
});

test('a manifest that has lost whole edits or its last bytes has unrecorded writes', () => {
  expect(hasUnrecordedWrites(directory)).toBe(false);
  flip('MANIFEST', 1);
  expect(hasUnrecordedWrites(directory)).toBe(true);
  fs.writeFileSync(find('MANIFEST'), unflushedManifest);
  expect(hasUnrecordedWrites(directory)).toBe(true);
});

test('the tables that an open would delete can be preserved', async () => {
  expect(preserveUnrecordedWrites(directory)).toBeNull();
  const table = path.basename(find('.sst'));
  fs.writeFileSync(find('MANIFEST'), unflushedManifest);
  const saved = preserveUnrecordedWrites(directory) as string;
  await close(await RocksEngine.open(directory));
  expect(fs.readdirSync(saved)).toContain(table);
});
