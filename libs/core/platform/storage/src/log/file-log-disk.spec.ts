import * as fs from 'node:fs';
import * as path from 'node:path';
import { performance } from 'node:perf_hooks';
import type { DiskFailure } from '@conclave/base';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { FileLogDisk } from './file-log-disk.js';
import { NODE_FS } from '../files/file-system.js';
import { faultyFs } from '../testing/faulty-fs.js';
import { outcome, temporaryDirectory } from '../testing/temporary.js';

test('a new file is zero-filled, and written data can be read back', async () => {
  const directory = temporaryDirectory();
  const disk = new FileLogDisk(directory);
  expect(await outcome((done) => disk.create('a', 600_000, done))).toBe('ok');
  expect(disk.size('a')).toBe(600_000);
  const chunks = [new Uint8Array([1, 2]), new Uint8Array([3]), new Uint8Array([4, 5, 6])];
  expect(await outcome((done) => disk.write('a', 10, chunks, done))).toBe('ok');
  expect([...disk.readSync('a', 9, 8)]).toEqual([0, 1, 2, 3, 4, 5, 6, 0]);
  const read = await new Promise<Uint8Array>((resolve) =>
    disk.read('a', 599_998, 10, (_failure, bytes) => resolve(bytes)),
  );
  expect([...read]).toEqual([0, 0]);
  expect(disk.list()).toEqual(['a']);
  expect(await outcome((done) => disk.remove('a', done))).toBe('ok');
  expect(disk.list()).toEqual([]);
  expect(await outcome((done) => disk.close(done))).toBe('ok');
});

test.each([
  ['a fast disk', 5, 0, [16, 16]],
  ['a disk of 5 MB/s', 52, 0, [9, 2]],
  ['a file that is expedited', 5, 2, [3, 16]],
])('preallocation for %s yields the full size', async (_name, stepMs, expediteAt, expected) => {
  let writes = 0;
  const clock = jest
    .spyOn(performance, 'eventLoopUtilization')
    .mockImplementation(() => ({ idle: writes * stepMs, active: 0, utilization: 0 }));
  const counted = <F extends (...args: never[]) => void>(write: F): F =>
    ((...args) => {
      if (++writes === expediteAt) disk.expedite('a');
      write(...args);
    }) as F;
  const system = { ...NODE_FS, write: counted(fs.write), writev: counted(fs.writev) };
  const disk: FileLogDisk = new FileLogDisk(temporaryDirectory(), system);
  expect(await outcome((done) => disk.create('a', 4e6, done))).toBe('ok');
  const first = writes;
  expect(await outcome((done) => disk.create('b', 4e6, done))).toBe('ok');
  clock.mockRestore();
  expect([
    [first, writes - first],
    disk.size('a'),
    disk.areZero(disk.readSync('a', 0, 4e6)),
  ]).toEqual([expected, 4e6, true]);
  await outcome((done) => disk.close(done));
});

test('a file is created although the directory was deleted after the last check', async () => {
  const directory = temporaryDirectory();
  const disk = new FileLogDisk(directory);
  await outcome((done) => disk.create('a', 10, done));
  fs.rmSync(directory, { recursive: true });
  const created = outcome((done) => disk.create('b', 10, done));
  const lost = new Promise((resolve) =>
    disk.findLost((failure, names) => resolve(failure ?? names)),
  );
  expect(await created).toBe('ok');
  expect(await lost).toEqual(['a']);
  expect(fs.readdirSync(directory)).toEqual(['b']);
  await outcome((done) => disk.close(done));
});

linuxOnly(test)('no file is created in another log that has replaced the directory', async () => {
  const directory = temporaryDirectory();
  const disk = new FileLogDisk(directory);
  await outcome((done) => disk.create('a', 10, done));
  fs.rmSync(directory, { recursive: true });
  fs.mkdirSync(directory);
  fs.writeFileSync(path.join(directory, 'mark'), '');
  expect(await outcome((done) => disk.create('b', 10, done))).not.toBe('ok');
  expect(fs.readdirSync(directory)).toEqual(['mark']);
  await outcome((done) => disk.close(done));
});

test('files have mode 0600', async () => {
  const directory = temporaryDirectory();
  const disk = new FileLogDisk(directory);
  await outcome((done) => disk.create('a', 10, done));
  expect(fs.statSync(path.join(directory, 'a')).mode & 0o777).toBe(0o600);
  await outcome((done) => disk.close(done));
});

linuxOnly(test)('files are opened with O_DSYNC', async () => {
  const directory = temporaryDirectory();
  const disk = new FileLogDisk(directory);
  await outcome((done) => disk.create('a', 10, done));
  const links = fs.readdirSync('/proc/self/fd').map((fd) => {
    try {
      const target = fs.readlinkSync(`/proc/self/fd/${fd}`);
      const info = fs.readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8');
      return { target, flags: parseInt(/flags:\s+(\d+)/.exec(info)?.[1] ?? '0', 8) };
    } catch {
      return { target: '', flags: 0 };
    }
  });
  const found = links.find((link) => link.target === path.join(directory, 'a'));
  expect((found?.flags ?? 0) & fs.constants.O_DSYNC).toBe(fs.constants.O_DSYNC);
  await outcome((done) => disk.close(done));
});

test('close calls back once, after the operations in flight', async () => {
  const disk = new FileLogDisk(temporaryDirectory());
  const replies: string[] = [];
  await new Promise<void>((closed) => {
    disk.create('a', 1_000_000, () => {
      replies.push('created');
      disk.close(() => {
        replies.push('closed');
        closed();
      });
    });
  });
  // A second callback would run within the next few event-loop iterations.
  for (let turn = 0; turn < 10; turn++) await new Promise((next) => setImmediate(next));
  expect(replies).toEqual(['created', 'closed']);
});

test('the event loop keeps running while a write is stalled', async () => {
  const directory = temporaryDirectory();
  new FileLogDisk(directory).createSync('a', 4096);
  let resume: (() => void) | undefined;
  const stalled = (...args: Parameters<typeof fs.write>): void => {
    resume = () => fs.write(...args);
  };
  const { system } = faultyFs({ calls: ['writeSync'], code: 'EIO' });
  const disk = new FileLogDisk(directory, { ...system, write: stalled as typeof fs.write });
  const written = outcome((done) => disk.write('a', 5, [Uint8Array.of(1, 2)], done));
  const nextIteration = new Promise((resolve) => setImmediate(resolve, 'running'));
  expect(await Promise.race([written, nextIteration])).toBe('running');
  resume?.();
  expect(await written).toBe('ok');
  expect([...disk.readSync('a', 4, 4)]).toEqual([0, 1, 2, 0]);
  await outcome((done) => disk.close(done));
});

test.each([
  ['write', ['write', 'writev'], 0],
  ['short write, then full disk', ['write', 'writev'], 5],
])(
  '%s: the first failure is permanent, even if the fault clears',
  async (_name, calls, shortBytes) => {
    const directory = temporaryDirectory();
    new FileLogDisk(directory).createSync('a', 4096);
    const { system } = faultyFs({ calls, code: 'ENOSPC', times: 1, shortBytes });
    const disk = new FileLogDisk(directory, system);
    const write = (): Promise<string> =>
      outcome((done) => disk.write('a', 0, [new Uint8Array(10).fill(7), new Uint8Array(3)], done));
    expect(await write()).toBe('ENOSPC');
    expect(await write()).toBe('ENOSPC');
    expect(await outcome((done) => disk.create('b', 10, done))).toBe('ENOSPC');
    expect(() => disk.readSync('a', 0, 1)).toThrow('ENOSPC');
    expect(await outcome((done) => disk.close(done))).toBe('ENOSPC');
  },
);

test('a short write continues with the remaining bytes', async () => {
  const directory = temporaryDirectory();
  new FileLogDisk(directory).createSync('a', 64);
  const { system } = faultyFs({ calls: ['writev'], code: 'EIO', shortBytes: 4 });
  // The remainder is a single chunk, so it uses `write`, which has no fault.
  const disk = new FileLogDisk(directory, system);
  const chunks = [new Uint8Array([1, 2, 3]), new Uint8Array([4, 5, 6])];
  expect(await outcome((done) => disk.write('a', 0, chunks, done))).toBe('ok');
  expect([...disk.readSync('a', 0, 7)]).toEqual([1, 2, 3, 4, 5, 6, 0]);
  await outcome((done) => disk.close(done));
});

test.each(['open', 'write', 'fsync', 'close'])('create fails if %s fails', async (call) => {
  const { system } = faultyFs({ calls: [call], code: 'EIO' });
  const disk = new FileLogDisk(temporaryDirectory(), system);
  expect(await outcome((done) => disk.create('a', 10, done))).toBe('EIO');
});

test('does not write through a symbolic link', () => {
  const directory = temporaryDirectory();
  fs.writeFileSync(path.join(directory, 'target'), 'precious');
  fs.symlinkSync('target', path.join(directory, 'a'));
  const disk = new FileLogDisk(directory);
  expect(() => disk.writeSync('a', 0, [new Uint8Array(4)])).toThrow('ELOOP');
  expect(fs.readFileSync(path.join(directory, 'target'), 'utf8')).toBe('precious');
});

test('calls back asynchronously even after a failure', async () => {
  const { system } = faultyFs({ calls: ['open'], code: 'EIO' });
  const disk = new FileLogDisk(temporaryDirectory(), system);
  await outcome((done) => disk.create('a', 10, done));
  let reply: DiskFailure | null | undefined;
  disk.write('a', 0, [new Uint8Array(1)], (failure) => (reply = failure));
  expect(reply).toBeUndefined();
});

test('closing restores a deleted file, but not one that was removed or replaced', async () => {
  const directory = temporaryDirectory();
  const disk = new FileLogDisk(directory);
  for (const name of ['deleted', 'removed', 'replaced']) {
    await outcome((done) => disk.create(name, 4, done));
    fs.rmSync(path.join(directory, name));
  }
  fs.writeFileSync(path.join(directory, 'replaced'), 'new');
  await outcome((done) => disk.write('deleted', 1, [Buffer.from('ok')], done));
  await outcome((done) => disk.findLost(done));
  await outcome((done) => disk.remove('removed', done));
  expect(await outcome((done) => disk.close(done))).toBe('ok');
  const read = (name: string): string[] => [
    name,
    fs.readFileSync(path.join(directory, name), 'utf8'),
  ];
  expect(Object.fromEntries(fs.readdirSync(directory).map(read))).toEqual({
    deleted: '\0ok\0',
    replaced: 'new',
  });
});
