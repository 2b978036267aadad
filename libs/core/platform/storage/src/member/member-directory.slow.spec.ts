import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import * as path from 'node:path';
import { linuxOnly, requiring } from '@conclave/testkit/prerequisites';
import { FileBlobStore } from '../files/file-blob-store.js';
import { makeDataDirectory } from '../files/make-directory.js';
import { MemberDirectory } from './member-directory.js';
import { readMemberFilesSync } from './member-files.js';
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { encodeChecksummed } from '../files/checksummed-text.js';
import { flipBit, outcome, temporaryDirectory } from '../testing/temporary.js';

const IDENTITY = { clusterId: 0xcdf818194e3a8c32n, memberId: 0x8e9e05c52164694dn, incarnation: 7n };
const CURRENT = { stateNumber: 1, firstSegment: 1 };

/** Returns the data directory of a bootstrapped, closed member. */
async function bootstrapped(): Promise<string> {
  const dataDirectory = path.join(temporaryDirectory(), 'data');
  const directory = await MemberDirectory.open(dataDirectory);
  directory.beginBootstrapSync();
  fs.writeFileSync(path.join(dataDirectory, 'member', 'log', 'mark'), '');
  const engine = await RocksEngine.open(path.join(dataDirectory, 'member', 'state-1'));
  await outcome((done) => engine.close(done));
  directory.finishBootstrapSync(IDENTITY, CURRENT);
  await directory.close();
  return dataDirectory;
}

const open = (directory: string): Promise<MemberDirectory> => MemberDirectory.open(directory);

test('a new data directory has mode 0700 (CVE-2020-15113)', async () => {
  expect(fs.statSync(await bootstrapped()).mode & 0o777).toBe(0o700);
});

test('a directory is bootstrapped once and retains its identity', async () => {
  const dataDirectory = await bootstrapped();
  const directory = await open(dataDirectory);
  expect(directory.identity).toEqual(IDENTITY);
  expect(directory.current).toEqual(CURRENT);
  expect(directory.warnings).toEqual([]);
  expect(() => directory.beginBootstrapSync()).toThrow('bootstrapped once');
  await directory.close();
});

test("a running member's files can be read without the lock", async () => {
  const dataDirectory = await bootstrapped();
  const directory = await open(dataDirectory);
  expect(readMemberFilesSync(dataDirectory)).toEqual({
    identity: IDENTITY,
    current: CURRENT,
    logDirectory: path.join(dataDirectory, 'member', 'log'),
  });
  await directory.close();
  expect(() => readMemberFilesSync(temporaryDirectory())).toThrow('identity is missing');
  expect(() => readMemberFilesSync(`${temporaryDirectory()}/typo`)).toThrow('typo does not exist');
});

linuxOnly(test).each([
  ['/proc/conclave/data', 'cannot be created'],
  ['/dev/null/data', 'is not a directory'],
])('fails promptly if %s cannot be created', async (directory, why) => {
  const fault = { code: 'no-directory', message: `data directory ${directory} ${why}` };
  await expect(open(directory)).rejects.toMatchObject(fault);
  expect(() => makeDataDirectory(directory)).toThrow(fault.message);
  // A parent that is a file causes ENOTDIR in Node.js 20, and EEXIST in Node.js 24.
  await expect(RocksEngine.open(directory)).rejects.toThrow(/ENOENT|ENOTDIR|EEXIST/);
  expect(() => new FileBlobStore(directory)).toThrow(/ENOENT|ENOTDIR|EEXIST/);
});

test('an unfinished bootstrap starts over', async () => {
  const dataDirectory = path.join(temporaryDirectory(), 'data');
  let directory = await open(dataDirectory);
  directory.beginBootstrapSync();
  directory.logDisk.createSync('half', 10);
  await directory.close();
  directory = await open(dataDirectory);
  expect(directory.identity).toBeNull();
  directory.beginBootstrapSync();
  expect(directory.logDisk.list()).toEqual([]);
  await directory.close();
});

test('a state switch is durable, and the old state is removed at the next start', async () => {
  const dataDirectory = await bootstrapped();
  let directory = await open(dataDirectory);
  const engine = await new Promise<{ close: (done: () => void) => void }>((resolve, reject) =>
    directory.openState(2, (failure, found) => (found ? resolve(found) : reject(failure))),
  );
  await new Promise<void>((resolve) => engine.close(resolve));
  const next = { stateNumber: 2, firstSegment: 9 };
  expect(await outcome((done) => directory.switchTo(next, done))).toBe('ok');
  await directory.close();
  const oldState = path.join(dataDirectory, 'member', 'state-1');
  const sync = jest.spyOn(fs, 'fsyncSync');
  const existsAtSync: boolean[] = [];
  sync.mockImplementation(() => void existsAtSync.push(fs.existsSync(oldState)));
  directory = await open(dataDirectory).finally(() => sync.mockRestore());
  // The previous process could have crashed before it synced the switch.
  expect(existsAtSync).toEqual([true, false]);
  expect(directory.current).toEqual(next);
  const states = fs
    .readdirSync(path.join(dataDirectory, 'member'))
    .filter((n) => n.startsWith('state'));
  expect(states).toEqual(['state-2']);
  await directory.close();
});

test('retains and reports only the highest state above the current one', async () => {
  const dataDirectory = await bootstrapped();
  const member = path.join(dataDirectory, 'member');
  const names = ['state-2', 'state-4', 'state-10', 'state-3', 'state-x', 'state-010'];
  for (const name of names) fs.mkdirSync(path.join(member, name));
  fs.writeFileSync(path.join(member, 'state-10', 'CURRENT'), 'MANIFEST');
  let directory = await open(dataDirectory);
  const states = (): string[] => fs.readdirSync(member).filter((n) => /^state-\d+$/.test(n));
  expect(states()).toEqual(['state-010', 'state-1', 'state-10']);
  expect(directory.halfReceived).toBe(10);
  expect(await outcome((done) => directory.removeState(10, done))).toBe('ok');
  await directory.close();
  directory = await open(dataDirectory);
  expect(directory.halfReceived).toBeNull();
  await directory.close();
});

test('a state below the current one is not reported as partially received', async () => {
  const dataDirectory = await bootstrapped();
  const member = path.join(dataDirectory, 'member');
  let directory = await open(dataDirectory);
  fs.mkdirSync(path.join(member, 'state-5'));
  await outcome((done) => directory.switchTo({ stateNumber: 5, firstSegment: 2 }, done));
  await directory.close();
  directory = await open(dataDirectory);
  expect(directory.halfReceived).toBeNull();
  expect(fs.existsSync(path.join(member, 'state-1'))).toBe(false);
  await directory.close();
});

test("a locked directory is rejected with the holder's PID", async () => {
  const dataDirectory = await bootstrapped();
  const directory = await open(dataDirectory);
  const rocks = JSON.stringify(require.resolve('rocksdb-native'));
  const lock = JSON.stringify(path.join(dataDirectory, 'member', 'lock'));
  const child = spawnSync(
    process.execPath,
    [
      '-e',
      `const R = require(${rocks}); new R(${lock}).ready().then(() => console.log('taken'), (e) => console.log(e.message))`,
    ],
    { encoding: 'utf8' },
  );
  expect(child.stdout).toContain('Resource temporarily unavailable');
  await expect(open(dataDirectory)).rejects.toMatchObject({
    code: 'locked',
    message: `data directory ${dataDirectory} is in use by another process (pid ${process.pid})`,
  });
  await directory.close();
  await (await open(dataDirectory)).close();
});

test.each(['CURRENT', 'MANIFEST'])(
  'a lock database with a corrupt %s is recreated',
  async (prefix) => {
    const dataDirectory = await bootstrapped();
    const lock = path.join(dataDirectory, 'member', 'lock');
    for (const name of fs.readdirSync(lock)) {
      if (name.startsWith(prefix)) fs.writeFileSync(path.join(lock, name), 'garbage');
    }
    const link = path.join(dataDirectory, 'original-lock');
    fs.linkSync(path.join(lock, 'LOCK'), link);
    const directory = await open(dataDirectory);
    expect(directory.identity).toEqual(IDENTITY);
    expect(fs.statSync(path.join(lock, 'LOCK')).ino).toBe(fs.statSync(link).ino);
    await expect(open(dataDirectory)).rejects.toMatchObject({ code: 'locked' });
    await directory.close();
  },
);

test.each([
  ['identity', 'identity', 'missing'],
  ['current', 'current', 'missing'],
  ['log', 'log', 'no-wal'],
  ['log, which an empty mount point looks like', 'log/mark', 'no-wal'],
  ['state', 'state-1', 'missing'],
])('rejects a directory with a deleted %s', async (_name, file, code) => {
  const dataDirectory = await bootstrapped();
  fs.rmSync(path.join(dataDirectory, 'member', file), { recursive: true });
  await expect(open(dataDirectory)).rejects.toMatchObject({ code });
});

test.each(['identity', 'current'])('detects flipped bits in %s', async (file) => {
  const dataDirectory = await bootstrapped();
  const target = path.join(dataDirectory, 'member', file);
  const size = fs.statSync(target).size;
  for (let offset = 0; offset < size; offset += 3) {
    flipBit(target, offset, 1 << (offset % 8));
    await expect(open(dataDirectory)).rejects.toMatchObject({ code: 'corrupt' });
    flipBit(target, offset, 1 << (offset % 8));
  }
  fs.truncateSync(target, 20);
  await expect(open(dataDirectory)).rejects.toMatchObject({ code: 'corrupt' });
});

test('rejects an unsupported format version', async () => {
  const dataDirectory = await bootstrapped();
  fs.writeFileSync(
    path.join(dataDirectory, 'member', 'identity'),
    encodeChecksummed(3, { clusterId: '1' }),
  );
  await expect(open(dataDirectory)).rejects.toMatchObject({
    code: 'unknown-format',
    message: expect.stringContaining('unsupported format 3; this build supports 2') as string,
  });
});

test('stray etcd files next to a member cause only a warning', async () => {
  const dataDirectory = await bootstrapped();
  fs.mkdirSync(path.join(dataDirectory, 'member', 'wal'));
  const directory = await open(dataDirectory);
  expect(directory.identity).toEqual(IDENTITY);
  expect(directory.warnings).toEqual([
    expect.stringMatching(/wal was created by etcd .*; you can delete it$/),
  ]);
  await directory.close();
});

describe('symbolic links', () => {
  /** Moves `directory` elsewhere, leaves a link in its place, and returns the new path. */
  function moveBehindLink(directory: string): string {
    const target = path.join(temporaryDirectory(), 'moved');
    fs.renameSync(directory, target);
    fs.symlinkSync(target, directory);
    return target;
  }

  async function bootstrapWithLog(data: string, wal: string): Promise<void> {
    const directory = await MemberDirectory.open(data, wal);
    directory.beginBootstrapSync();
    fs.mkdirSync(path.join(data, 'member', 'state-1'));
    fs.writeFileSync(path.join(wal, '0000000000000001.log'), '');
    directory.finishBootstrapSync(IDENTITY, CURRENT);
    await directory.close();
  }

  test.each(['.', 'member', 'member/log', 'member/snap'])(
    'follows a link at %s, and rejects it once its target is missing',
    async (name) => {
      const data = await bootstrapped();
      const link = path.join(data, name);
      const target = moveBehindLink(link);
      const directory = await open(data);
      expect(directory.identity).toEqual(IDENTITY);
      await directory.close();
      fs.rmSync(target, { recursive: true });
      await expect(open(data)).rejects.toMatchObject({
        code: 'symlink',
        message: expect.stringContaining(`${link} is a symbolic link to ${target}`) as string,
      });
      expect(fs.existsSync(target)).toBe(false);
    },
  );

  test('a WAL directory with two paths counts as one log', async () => {
    const root = temporaryDirectory();
    const [data, wal] = [path.join(root, 'data'), path.join(root, 'wal')];
    await bootstrapWithLog(data, wal);
    const target = moveBehindLink(wal);
    for (const walFlag of [wal, target, wal, null]) {
      const directory = await MemberDirectory.open(data, walFlag);
      expect(directory.identity).toEqual(IDENTITY);
      await directory.close();
    }
    fs.rmSync(target, { recursive: true });
    await expect(open(data)).rejects.toMatchObject({ code: 'symlink' });
  });

  test('rejects a WAL directory that links to the data directory', async () => {
    const [data, wal] = [temporaryDirectory(), path.join(temporaryDirectory(), 'wal')];
    fs.symlinkSync(data, wal);
    await expect(MemberDirectory.open(data, wal)).rejects.toMatchObject({ code: 'foreign' });
  });
});

test('rejects a regular file and an etcd data directory', async () => {
  const file = path.join(temporaryDirectory(), 'file');
  fs.writeFileSync(file, '');
  await expect(open(file)).rejects.toMatchObject({ code: 'no-directory' });
  const etcd = temporaryDirectory();
  fs.mkdirSync(path.join(etcd, 'member', 'wal'), { recursive: true });
  await expect(open(etcd)).rejects.toMatchObject({ code: 'foreign' });
});

test('an unfinished restore prevents startup, unless only its cleanup is missing', async () => {
  const dataDirectory = await bootstrapped();
  const restoring = path.join(dataDirectory, 'restoring');
  fs.mkdirSync(path.join(restoring, 'member'), { recursive: true });
  await expect(open(dataDirectory)).rejects.toMatchObject({
    message: `a restore into ${dataDirectory} did not finish; run the restore again, or delete ${restoring}`,
  });
  fs.rmdirSync(path.join(restoring, 'member'));
  const directory = await open(dataDirectory);
  expect(directory.identity).toEqual(IDENTITY);
  expect(fs.existsSync(restoring)).toBe(false);
  await directory.close();
  const empty = temporaryDirectory();
  fs.mkdirSync(path.join(empty, 'restoring'));
  await expect(open(empty)).rejects.toThrow('did not finish');
});

describe('a log in a separate directory', () => {
  const SEGMENT = '0000000000000001';
  /** Bootstraps a member with its log in `logDirectory`. */
  async function bootstrappedWith(logDirectory: string): Promise<string> {
    const dataDirectory = path.join(temporaryDirectory(), 'data');
    const directory = await MemberDirectory.open(dataDirectory, logDirectory);
    directory.beginBootstrapSync();
    directory.logDisk.createSync(SEGMENT, 10);
    fs.mkdirSync(path.join(dataDirectory, 'member', 'state-1'));
    directory.finishBootstrapSync(IDENTITY, CURRENT);
    await directory.close();
    return dataDirectory;
  }
  const logOf = async (
    data: string,
    logDirectory: string | null = null,
  ): Promise<readonly string[]> => {
    const directory = await MemberDirectory.open(data, logDirectory);
    const names = directory.logDisk.list();
    await directory.close();
    return names;
  };
  const ownOf = (data: string): string => path.join(data, 'member', 'log');

  test('is found with the flag, without it, and by tools', async () => {
    const logDirectory = path.join(temporaryDirectory(), 'Zürich 100%', 'wal');
    const data = await bootstrappedWith(logDirectory);
    expect(fs.existsSync(ownOf(data))).toBe(false);
    expect(await logOf(data, logDirectory)).toEqual([SEGMENT]);
    expect(await logOf(data)).toEqual([SEGMENT]);
    expect(readMemberFilesSync(data).logDirectory).toBe(logDirectory);
  });

  test("may use etcd's member/wal path", async () => {
    const data = path.join(temporaryDirectory(), 'data');
    const logDirectory = path.join(data, 'member', 'wal');
    const directory = await MemberDirectory.open(data, logDirectory);
    directory.beginBootstrapSync();
    await directory.close();
    expect(await logOf(data, logDirectory)).toEqual([]);
  });

  test('may be moved while the member is stopped', async () => {
    const data = await bootstrappedWith(path.join(temporaryDirectory(), 'a'));
    const [old, next] = [
      readMemberFilesSync(data).logDirectory,
      path.join(temporaryDirectory(), 'b'),
    ];
    await expect(logOf(data, next)).rejects.toMatchObject({
      code: 'no-wal',
      message:
        `the WAL of this member is in ${old}, not in ${next}; move all of its files before ` +
        'starting the member, or restore the previous --wal-dir',
    });
    fs.renameSync(old, next);
    await expect(logOf(data)).rejects.toMatchObject({ code: 'no-wal' });
    expect(await logOf(data, next)).toEqual([SEGMENT]);
    expect(await logOf(data)).toEqual([SEGMENT]);
    fs.renameSync(next, ownOf(data));
    expect(await logOf(data)).toEqual([SEGMENT]);
    expect(readMemberFilesSync(data).logDirectory).toBe(ownOf(data));
  });

  test('is rejected if a second log exists', async () => {
    const logDirectory = path.join(temporaryDirectory(), 'wal');
    const data = await bootstrappedWith(logDirectory);
    fs.cpSync(logDirectory, ownOf(data), { recursive: true });
    for (const wanted of [logDirectory, null]) {
      await expect(logOf(data, wanted)).rejects.toMatchObject({ code: 'foreign' });
    }
  });

  test('is never used or emptied if it belongs to another member', async () => {
    const logDirectory = path.join(temporaryDirectory(), 'wal');
    await bootstrappedWith(logDirectory);
    const empty = path.join(temporaryDirectory(), 'data');
    await expect(logOf(empty, logDirectory)).rejects.toMatchObject({ code: 'foreign' });
    expect(fs.readdirSync(logDirectory)).toEqual([`${SEGMENT}.log`]);
    await expect(logOf(empty, empty)).rejects.toThrow('contains the data directory');
  });

  test('loses only its log files when a bootstrap starts over', async () => {
    const logDirectory = temporaryDirectory();
    fs.mkdirSync(path.join(logDirectory, 'lost+found'));
    const data = path.join(temporaryDirectory(), 'data');
    for (let round = 0; round < 2; round++) {
      const directory = await MemberDirectory.open(data, logDirectory);
      directory.beginBootstrapSync();
      expect(directory.logDisk.list()).toEqual([]);
      directory.logDisk.createSync(SEGMENT, 10);
      await directory.close();
    }
    expect(fs.readdirSync(logDirectory).sort()).toEqual([`${SEGMENT}.log`, 'lost+found']);
  });
});

test('warns about a directory that other users can access', async () => {
  const dataDirectory = await bootstrapped();
  fs.chmodSync(dataDirectory, 0o777);
  const directory = await open(dataDirectory);
  expect(directory.warnings).toEqual([
    `directory ${dataDirectory} is accessible by other users (mode 0777); ` +
      `to restrict access, run: chmod 0700 ${dataDirectory}`,
  ]);
  await directory.close();
});

test('does not warn about a sticky directory, such as the volume of the image', async () => {
  const dataDirectory = await bootstrapped();
  fs.chmodSync(dataDirectory, 0o1777);
  const directory = await open(dataDirectory);
  expect(directory.warnings).toEqual([]);
  await directory.close();
});

const testUnlessRoot = requiring(test, 'a user other than root', process.getuid?.() !== 0);
testUnlessRoot('rejects a read-only directory', async () => {
  const dataDirectory = await bootstrapped();
  fs.chmodSync(path.join(dataDirectory, 'member'), 0o500);
  await expect(open(dataDirectory)).rejects.toMatchObject({ code: 'read-only' });
});
