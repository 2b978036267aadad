import * as fs from 'node:fs';
import * as path from 'node:path';
import { Random } from '@conclave/base';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { FileLogDisk } from '../log/file-log-disk.js';
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { close, flush, get, hexText, put, reclaim, write } from '../testing/engine-driver.js';
import { outcome, temporaryDirectory } from '../testing/temporary.js';
import { CopyWatch } from './copy-watch.js';
import { NODE_FS } from './file-system.js';
import { FORCE_LOWEST, openRocks, pinFiles } from '../rocksdb/binding.js';

let top: string;
let nowMs: number;
let watch: CopyWatch;

beforeEach(() => {
  top = temporaryDirectory();
  fs.mkdirSync(at('log'));
  for (const file of ['identity', 'log/1', 'log/2']) fs.writeFileSync(at(file), 'x');
  nowMs = 0;
  watch = new CopyWatch(() => nowMs);
  watch.start(top);
});
afterEach(() => {
  watch.stop();
  fs.rmSync(top, { recursive: true });
});

const at = (name: string): string => path.join(top, name);
const list = (name = ''): string[] => fs.readdirSync(at(name));
const read = (...names: string[]): void => names.forEach((name) => fs.readFileSync(at(name)));

/** Whether a copy is in progress now, and after each of the intervals. */
function copyingAfter(...intervalsMs: number[]): boolean[] {
  return [0, ...intervalsMs].map((ms) => {
    nowMs += ms;
    return watch.isCopying;
  });
}

linuxOnly(describe)('on Linux', () => {
  test('a copy lasts until it has read the files that it has listed', () => {
    read('identity');
    list('log');
    expect(watch.isCopying).toBe(false);
    list();
    fs.writeFileSync(at('log/3'), '');
    expect([watch.isCopying, watch.copyNumber(at('log'))]).toEqual([true, 0]);
    list('log');
    fs.writeFileSync(at('log/unlisted'), '');
    read('identity', 'log/1', 'log/2');
    expect(watch.copyNumber(at('log'))).toBeGreaterThan(0);
    read('log/3');
    expect([watch.isCopying, watch.copyNumber(at('log'))]).toEqual([false, 0]);
  });

  test('a program that only lists, or stops reading, is not waited for', () => {
    list();
    expect(copyingAfter(200)).toEqual([true, true]);
    list();
    expect(copyingAfter(100)).toEqual([true, false]);
    list();
    read('log/1');
    expect(copyingAfter(2_900, 200)).toEqual([true, true, false]);
  });

  test('a copy is detected after an unfinished one that was not polled', () => {
    list();
    expect(watch.isCopying).toBe(true);
    nowMs += 10_000;
    list();
    expect(watch.isCopying).toBe(true);
  });

  test('endless copies delay work for 2 minutes, and are then ignored for 30 seconds', () => {
    const seconds = Array.from({ length: 160 }, () => {
      list();
      read('log/1');
      return copyingAfter(1_000)[0] ? 'c' : '-';
    });
    expect(seconds.join('')).toMatch(/^c{120}-{29,30}c+$/);
  });

  test('a copy delays work for at most 512 MiB of log', () => {
    list();
    expect(watch.isCopying).toBe(true);
    watch.wroteLog(512 * 1024 * 1024);
    expect(watch.isCopying).toBe(false);
  });

  test('the log removes a file after the copy, and writes during it', async () => {
    const disk = new FileLogDisk(at('log'), NODE_FS, watch);
    list();
    const removed = outcome((done) => disk.remove('1', done));
    expect(await outcome((done) => disk.write('2', 0, [Uint8Array.of(1)], done))).toBe('ok');
    expect(list('log')).toEqual(['1', '2']);
    read('identity', 'log/1', 'log/2');
    expect(await removed).toBe('ok');
    expect(list('log')).toEqual(['2']);
    await outcome((done) => disk.close(done));
  });

  test('the state flushes and compacts after the copy, and has no visible WAL', async () => {
    const engine = await RocksEngine.open(at('state'), undefined, { copies: watch });
    const value = hexText(new Random(1), 4_000);
    const stateFiles = (): string[] => list('state').filter((name) => /^\d/.test(name));
    for (let i = 0; i < 2; i++) {
      await write(engine, put('a', `${i}${value}`));
      await flush(engine);
    }
    list();
    const listed = stateFiles();
    expect(listed.map((name) => path.extname(name)).sort()).toEqual([
      '.blob',
      '.blob',
      '.sst',
      '.sst',
    ]);
    const work = Promise.all([flush(engine), reclaim(engine, true)]);
    for (let i = 0; i < 50; i++) await write(engine, put('a', `${i}`));
    expect(stateFiles()).toEqual(listed);
    nowMs += 10_000;
    expect(await work).toEqual(['ok', 'ok']);
    expect(stateFiles().filter((name) => listed.includes(name))).toEqual([]);
    await close(engine);
    const reopened = await RocksEngine.open(at('state'));
    expect(await get(reopened, 'a')).toBe('49');
    await close(reopened);
  });

  test('the inputs of a compaction remain while they are pinned', async () => {
    const database = await openRocks(at('db'), {});
    const tables = (): string[] => list('db').filter((name) => name.endsWith('.sst'));
    for (let i = 0; i < 2; i++) {
      const batch = database.write({ autoDestroy: true });
      batch.tryPut(Uint8Array.of(1), Uint8Array.of(i));
      await batch.flush();
      await database.flush();
    }
    const unpin = await pinFiles(database);
    await database.compactRange(FORCE_LOWEST);
    expect(tables()).toHaveLength(3);
    await unpin();
    expect(tables()).toHaveLength(1);
    await database.close();
  });

  test('stopping runs the waiting tasks', () => {
    const task = jest.fn();
    list();
    watch.whenIdle(task);
    expect(task).not.toHaveBeenCalled();
    watch.stop();
    expect(task).toHaveBeenCalledTimes(1);
  });
});
