import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { DiskFailure } from '@conclave/base';
import { type DurableLog, openLog } from '@conclave/log';
import {
  DISPLACEMENTS,
  type Displacement,
  digestFiles,
  displaceDirectory,
} from '@conclave/testkit/file-damage';
import { linuxOnly, requiring } from '@conclave/testkit/prerequisites';
import type { RocksEngine } from '../rocksdb/rocks-engine.js';
import { LOG_OPTIONS, checkEntries, close, drive, makeLog } from '../testing/log-driver.js';
import { outcome, temporaryDirectory } from '../testing/temporary.js';
import { MemberDirectory } from './member-directory.js';

const KEY = Buffer.from('k');

let root: string;
let home: MemberDirectory;
let engine: RocksEngine;
let log: DurableLog;
const at = (name: string): string => path.join(root, name);

async function start(walDir: string | null = null, data = 'data'): Promise<void> {
  home = await MemberDirectory.open(at(data), walDir && at(walDir));
  const isNew = home.identity === null;
  if (isNew) {
    home.beginBootstrapSync();
    makeLog(home.logDisk.paths.directory);
  }
  engine = await new Promise((resolve, reject) =>
    home.openState(1, (failure, opened) =>
      opened ? resolve(opened as RocksEngine) : reject(failure),
    ),
  );
  if (isNew) home.finishBootstrapSync(LOG_OPTIONS, { stateNumber: 1, firstSegment: 1 });
  const opened = openLog(home.logDisk, LOG_OPTIONS, 1);
  if (!opened.ok) throw new Error(opened.message);
  log = opened.log;
  home.rememberFiles();
  await home.renameLogFiles();
}

/** Makes RocksDB create and delete files. Returns the value of the row. */
async function rewriteRow(): Promise<Buffer> {
  const value = randomBytes(2_000);
  await outcome((done) => engine.write([{ type: 'put', key: KEY, value }], done));
  await outcome((done) => engine.reclaim(done, true));
  return value;
}

async function stop(): Promise<void> {
  await outcome((done) => engine.flush(done));
  await close(log);
  await home.restoreFiles(engine).catch(() => undefined);
  home.markStopped(log.lastIndex);
  await outcome((done) => engine.close(done));
  await home.close();
}

/** Leaves a running member, and an older copy of its directories in `older`. */
async function startWithCopy(walDir: string | null): Promise<void> {
  await start(walDir);
  await Promise.all([drive(log, 20), rewriteRow()]);
  await stop();
  for (const name of walDir ? ['data', walDir] : ['data'])
    fs.cpSync(at(name), at(`older/${name}`), { recursive: true });
  await start(walDir);
}

const displace = (name: string, how: Displacement): void =>
  displaceDirectory(at(name), how, { aside: at('aside'), replacement: at(`older/${name}`) });

/** Returns the error of the periodic checks, or null. */
async function check(): Promise<DiskFailure | null> {
  const failure = await new Promise<DiskFailure | null>((done) => home.logDisk.findLost(done));
  return (
    failure ??
    home.restoreFiles(engine).then(
      () => null,
      (error: DiskFailure) => error,
    )
  );
}

beforeEach(() => void (root = temporaryDirectory()));

linuxOnly(describe).each<[string, string | null]>([
  ['data', null],
  ['data/member', null],
  ['data/member/raft', null],
  ['data/member/state-1', null],
  ['data', 'wal'],
  ['wal', 'wal'],
])('if %s, with --wal-dir %s', (name, walDir) => {
  // A log that was only moved away is repaired like a deleted one.
  const cases = DISPLACEMENTS.filter((how) => how !== 'renamed' || !/raft|wal/.test(name));
  test.each(cases)('is %s, the member fails and writes only its own files', async (how) => {
    await startWithCopy(walDir);
    displace(name, how);
    const [{ acknowledged }, value] = await Promise.all([drive(log, 100), rewriteRow()]);
    const failure = await check();
    expect(failure?.code).toBe('replaced');
    expect(failure?.message).toContain(`directory ${at(name)} was`);
    expect(failure?.message).not.toContain('/proc/');
    await stop();
    if (how === 'renamed') expect(fs.existsSync(at(name))).toBe(false);
    else expect(digestFiles(at(name))).toEqual(digestFiles(at(`older/${name}`)));
    if (how === 'deleted and replaced') return;

    fs.rmSync(at(name), { recursive: true, force: true });
    fs.renameSync(at('aside'), at(name));
    await start(walDir);
    expect(log.lastIndex).toBeGreaterThanOrEqual(acknowledged);
    checkEntries(log);
    const [stored] = await new Promise<readonly (Uint8Array | null)[]>((resolve) =>
      engine.get([KEY], (_, values) => resolve(values)),
    );
    expect(stored && value.equals(stored)).toBe(true);
    await stop();
  });
});

test('a --wal-dir that was refilled for a new data directory is left alone', async () => {
  await startWithCopy('wal');
  displace('data', 'swapped');
  for (const name of fs.readdirSync(at('wal'))) fs.rmSync(at(`wal/${name}`));
  fs.cpSync(at('older/wal'), at('wal'), { recursive: true });
  await drive(log, 100);
  await stop();
  expect(digestFiles(at('wal'))).toEqual(digestFiles(at('older/wal')));
});

test('files that were replaced one by one are not repaired', async () => {
  await startWithCopy(null);
  for (const name of ['lock/LOCK', 'identity']) {
    fs.rmSync(at(`data/member/${name}`));
    fs.writeFileSync(at(`data/member/${name}`), '');
  }
  await expect(home.restoreFiles(engine)).rejects.toMatchObject({ code: 'replaced' });
  await stop();
  expect(fs.readFileSync(at('data/member/identity'), 'utf8')).toBe('');
});

test('a bootstrap does not clear a directory that has replaced the locked one', async () => {
  await startWithCopy(null);
  await stop();
  const waiting = await MemberDirectory.open(at('new'));
  displaceDirectory(at('new'), 'swapped', { aside: at('aside'), replacement: at('data') });
  expect(() => waiting.beginBootstrapSync()).toThrow('while it was in use');
  await waiting.close();
  expect(digestFiles(at('new'))).toEqual(digestFiles(at('data')));
});

describe('a member is not replaced', () => {
  async function expectHealthy(): Promise<void> {
    expect(await check()).toBeNull();
    expect((await drive(log, 100)).failure).toBeNull();
    await rewriteRow();
    expect(await check()).toBeNull();
    await stop();
  }

  test('by symbolic links, until one changes', async () => {
    for (const name of ['data', 'wal', 'other']) fs.mkdirSync(at(`real-${name}`));
    for (const name of ['data', 'wal']) fs.symlinkSync(at(`real-${name}`), at(name));
    await start('wal');
    await expectHealthy();
    await start('wal');
    fs.rmSync(at('data'));
    fs.symlinkSync(at('real-other'), at('data'));
    expect(await check()).toMatchObject({ code: 'replaced' });
    await stop();
    expect(fs.readdirSync(at('real-other'))).toEqual([]);
  });

  test.each<[string, () => void]>([
    ['a copy', () => fs.cpSync(at('data'), at('copy'), { recursive: true })],
    ['the loss of its lock file', () => fs.rmSync(at('data/member/lock/LOCK'))],
    [
      'a rename that is undone',
      () => {
        fs.renameSync(at('data'), at('aside'));
        fs.renameSync(at('aside'), at('data'));
      },
    ],
  ])('by %s', async (_, change) => {
    await start();
    change();
    await expectHealthy();
  });

  test.each<[string, () => void]>([
    ['deletion', () => fs.rmSync(at('wal'), { recursive: true })],
    ['renaming', () => fs.renameSync(at('wal'), at('aside'))],
  ])('by the %s of its --wal-dir, which it creates again', async (_, lose) => {
    await start('wal');
    lose();
    expect(await check()).toBeNull();
    await stop();
    expect(fs.readdirSync(at('wal'))).toContain('mark');
  });

  const mount = (...args: string[]): boolean => spawnSync('mount', args).status === 0;
  const unmount = (target: string): unknown => spawnSync('umount', ['-l', target]);
  const probe = temporaryDirectory();
  const mayMount = mount('--bind', probe, probe);
  if (mayMount) unmount(probe);

  requiring(test, 'permission to mount', mayMount).each(['a bind mount', 'overlayfs'])(
    'by %s, until it is unmounted',
    async (kind) => {
      await start(null, 'lower');
      await stop();
      for (const name of ['data', 'layers']) fs.mkdirSync(at(name));
      const layers = `lowerdir=${at('lower')},upperdir=${at('layers/upper')},workdir=${at('layers/work')}`;
      const source =
        kind === 'overlayfs' ? ['-t', 'overlay', '-o', layers, 'none'] : ['--bind', at('lower')];
      try {
        // Layers on different file systems have the least stable inode numbers.
        expect(mount('-t', 'tmpfs', 'none', at('layers'))).toBe(true);
        for (const name of ['upper', 'work']) fs.mkdirSync(at(`layers/${name}`));
        expect(mount(...source, at('data'))).toBe(true);
        await start();
        await expectHealthy();
        await start();
      } finally {
        for (const name of ['data', 'layers']) unmount(at(name));
      }
      expect(await check()).toMatchObject({ code: 'replaced' });
      await stop();
      expect(fs.readdirSync(at('data'))).toEqual([]);
    },
  );
});

linuxOnly(test)('a closed member holds no descriptor of its directories', async () => {
  await start();
  await rewriteRow();
  await stop();
  const open = fs.readdirSync('/proc/self/fd').flatMap((fd) => {
    const link = `/proc/self/fd/${fd}`;
    return fs.statSync(link, { throwIfNoEntry: false })?.isDirectory() ? fs.readlinkSync(link) : [];
  });
  // `makeLog` does not close its disk.
  expect(open.filter((name) => name.startsWith(root) && !name.endsWith('raft'))).toEqual([]);
});
