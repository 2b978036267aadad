import * as fs from 'node:fs';
import * as path from 'node:path';
import { type DurableLog, openLog } from '@conclave/log';
import { NODE_FS } from '../files/file-system.js';
import { MemberDirectory } from '../member/member-directory.js';
import { copyMemberAside } from '../member/move-aside.js';
import { faultyFs } from '../testing/faulty-fs.js';
import { LOG_OPTIONS, checkEntries, close, drive, makeLog } from '../testing/log-driver.js';
import { temporaryDirectory } from '../testing/temporary.js';
import { LogPaths } from './log-paths.js';

const ENTRIES = 80;
let root: string;
const at = (...names: string[]): string => path.join(root, 'data', 'member', ...names);

/** Runs `work` on the open log, and returns its last index. */
async function run(
  walDir: string | null,
  work: (home: MemberDirectory, log: DurableLog) => Promise<unknown>,
): Promise<number> {
  const home = await MemberDirectory.open(path.join(root, 'data'), walDir);
  if (home.identity === null) {
    home.beginBootstrapSync();
    makeLog(home.logDisk.paths.directory);
    fs.mkdirSync(at('state-1'));
    home.finishBootstrapSync(LOG_OPTIONS, { stateNumber: 1, firstSegment: 1 });
  }
  const opened = openLog(home.logDisk, LOG_OPTIONS, 1);
  if (!opened.ok) throw new Error(opened.message);
  await work(home, opened.log);
  checkEntries(opened.log);
  await close(opened.log);
  await home.close();
  return opened.log.lastIndex;
}

const write = (_: MemberDirectory, log: DurableLog) => drive(log, ENTRIES);
const rename = (home: MemberDirectory) => home.renameLogFiles();

function logLikeNames(): string[] {
  const names = fs.readdirSync(root, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => /log/i.test(name) && !name.includes('lock'));
}

beforeEach(() => void (root = temporaryDirectory()));

test.each([null, 'wal'])('renames a log during appends, with --wal-dir %s', async (name) => {
  const walDir = name && path.join(root, name);
  await run(walDir, write);
  expect(fs.readdirSync(walDir ?? at('log'))).toContain('0000000000000002.log');
  await run(walDir, (home, log) => Promise.all([write(home, log), rename(home)]));
  expect(await run(null, write)).toBe(3 * ENTRIES);
  copyMemberAside(path.join(root, 'data'), 'saved-1');
  expect(logLikeNames()).toEqual([]);
});

test('opens and completes every subset of the renames', async () => {
  await run(null, write);
  await run(null, rename);
  const segments = fs.readdirSync(at('raft')).filter((name) => name !== 'mark');
  const undone = segments.map((name) => [at('raft', name), at('raft', `${name}.log`)] as const);
  undone.push([at('raft'), at('log')]);
  for (let subset = 1; subset < 2 ** undone.length; subset++) {
    undone.forEach(([from, to], i) => (subset >> i) & 1 && fs.renameSync(from, to));
    expect([subset, await run(null, rename), logLikeNames()]).toEqual([subset, ENTRIES, []]);
  }
});

test('renames nothing until earlier releases reject the directory', async () => {
  await run(null, async (home, log) => {
    await write(home, log);
    home.files.replace = (_name, _bytes, done) => done({ code: 'ENOSPC', message: 'full' });
    await expect(rename(home)).rejects.toThrow('full');
  });
  expect(fs.readdirSync(at('log')).filter((name) => !name.endsWith('.log'))).toEqual(['mark']);
});

test.each(['log', 'raft'])('prefers the renamed files to an older copy in %s', async (name) => {
  await run(null, (_, log) => drive(log, 20));
  const copy = temporaryDirectory();
  fs.cpSync(at('log'), copy, { recursive: true, filter: (file) => !file.endsWith('mark') });
  await run(null, (home, log) => rename(home).then(() => drive(log, 20)));
  fs.cpSync(copy, at(name), { recursive: true });
  expect([await run(null, rename), await run(null, rename)]).toEqual([40, 40]);
});

test('keeps a directory that --wal-dir names', async () => {
  await run(at('log'), rename);
  expect(await run(at('log'), write)).toBe(ENTRIES);
});

test('renames only the segments in a mount point', async () => {
  makeLog(root);
  const paths = new LogPaths(faultyFs({ calls: ['rename'], after: 1, code: 'EBUSY' }).system, root);
  await paths.rename(`${root}-moved`);
  expect(NODE_FS.readdirSync(paths.directory).sort()).toEqual(['0000000000000001', 'mark']);
});
