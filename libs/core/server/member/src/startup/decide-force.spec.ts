// Runs `Startup` on one data directory, with replies of peers that the test chooses.
import { NO_PROBE, Random } from '@conclave/base';
import {
  FORCE_RECORD,
  type Observations,
  type PeerReport,
  type StartFlags,
  newJoinRecord,
  writeJoinRecord,
} from '@conclave/recovery';
import {
  ISOLATED_STARTUP,
  MemoryHome,
  START_FLAGS,
  TaskQueue,
  VirtualClock,
  memoryStartupDisk,
  openMemoryMember,
} from '@conclave/testkit';
import { Startup } from './startup.js';

const FORCE = { force: true };
const peer = (n: number, isLearner = false) => ({
  id: BigInt(n),
  name: `m${n}`,
  peerURLs: [`http://m${n}`],
  isLearner,
});
const THREE = [peer(1), peer(2), peer(3)];
const FIVE = [...THREE, peer(4), peer(5)];

let tasks: TaskQueue;
let home: MemoryHome;
let running: Record<string, Partial<PeerReport>>;
let backupEnd: Observations['backupEnd'];
let isBackupUsed: boolean;
let lines: string[];
let joinBytes: Uint8Array | null;
const joinRecord = {
  read: () => joinBytes,
  write: (bytes: Uint8Array) => void (joinBytes = bytes),
};
beforeEach(() => {
  tasks = new TaskQueue();
  home = new MemoryHome({ log: tasks, state: tasks, random: new Random(1) });
  [running, backupEnd, isBackupUsed, lines, joinBytes] = [{}, null, false, [], null];
  start();
});

/** Opens and closes the member. Returns its term, which forcing increments, or the error. */
function start(
  flags: Partial<StartFlags> = {},
  everySecond = (_second: number): void => {},
): number | string {
  const clock = new VirtualClock(0);
  const probe = { ...NO_PROBE, log: (_level: string, message: string) => void lines.push(message) };
  const ports = { probe, scheduler: tasks, fatal: () => undefined };
  const self = { name: 'm1', advertisePeerURLs: ['http://m1'], initialCluster: THREE };
  let result: number | string = 'waiting';
  new Startup(
    { ...START_FLAGS, ...self, ...flags },
    {
      ...ISOLATED_STARTUP,
      clock,
      probe,
      later: (task, ms) => void clock.after(ms, task),
      disk: memoryStartupDisk(() => home, tasks, {
        joinRecord,
        open: (bootstrap, done) => openMemoryMember(home, bootstrap, {}, ports, done),
      }),
      transport: {
        send: ([url = ''], _request, _ms, done) => {
          const ids = { clusterId: 1n, memberId: BigInt(url.slice(-1)), incarnation: 1n };
          clock.after(1, () => done({ type: 'empty', ...ids, restores: false }));
        },
      },
      resolve: (done) => done({ members: THREE, isComplete: true }),
      queryPeer: (url, _ms, done) =>
        done(
          url in running
            ? { clusterId: 1n, members: THREE, ...running[url] }
            : new Error('refused'),
        ),
      readBackups: (done) => done({ isBackupUsed, point: null }),
      readBackupEnd: (done) => done(backupEnd),
      deriveMemberId: ([url = '']) => BigInt(url.slice(-1)),
    },
  ).start(null, (started) => {
    result = started instanceof Error ? started.message : started.opened.log.hardState.term;
  });
  for (let ms = 0; ms < 10_000; ms += 100) {
    if (ms % 1_000 === 0) everySecond(ms / 1_000);
    tasks.run();
    clock.run(100);
  }
  home.crash(true);
  return result;
}

const markDone = (): void => home.peerFiles.replaceSync(FORCE_RECORD, Buffer.from('done\n'));

test('the flag acts once while it stays set, and again after a start without it', () => {
  expect([start(FORCE), start(FORCE), start(), start(FORCE)]).toEqual([2, 2, 2, 3]);
});

test('after the cluster has regrown, the flag is refused until its record is deleted', () => {
  markDone();
  expect(start(FORCE)).toBe('waiting');
  expect(lines).toContain('refusing --force-new-cluster, which has already taken effect');
  const deleteRecord = (second: number): void => {
    if (second === 5) home.peerFiles.remove(FORCE_RECORD, () => undefined);
  };
  expect(start(FORCE, deleteRecord)).toBe(2);
});

test('a member with a leftover flag starts normally when a quorum returns', () => {
  markDone();
  expect(start(FORCE, (second) => void (running = second > 5 ? { 'http://m2': {} } : {}))).toBe(1);
});

test.each([
  ['a voter that completes the quorum', { 'http://m2': {} }, /can form a quorum with .*m2/],
  ['a member that has a leader', { 'http://m2': { members: FIVE, hasLeader: true } }, /a quorum/],
  ['later members', { 'http://m2': { members: FIVE }, 'http://m5': { members: FIVE } }, /m2, .*m5/],
  [
    'a member with the flag',
    { 'http://m2': { members: FIVE, isForcing: true } },
    /have the flag too/,
  ],
  [
    'a newer member',
    { 'http://m2': { members: FIVE, commitIndex: 4 } },
    /writes that this one lacks/,
  ],
])('the flag is refused by %s, also after that has stopped', (_name, members, reason) => {
  running = members;
  expect(start(FORCE)).toMatch(reason);
  running = {};
  expect(start(FORCE)).toMatch(/an earlier start .* delete memory\/member\/force-new-cluster/);
  expect([start(), start(FORCE)]).toEqual([1, 2]);
});

test('the flag is refused by a member that started with it a second later, and has exited', () => {
  const briefly = (second: number): void => {
    running = second === 1 ? { 'http://m2': { isForcing: true } } : {};
  };
  expect(start(FORCE, briefly)).toContain('have the flag too');
});

test.each([
  ['a minority', { members: FIVE }],
  ['a learner', { members: [peer(1), peer(2, true), peer(3)] }],
  ['another cluster', { clusterId: 8n, hasLeader: true }],
])('%s does not prevent the flag from acting', (_name, cluster) => {
  running = { 'http://m2': cluster };
  expect(start(FORCE)).toBe(2);
});

test('a survivor reports that its backup has later writes', () => {
  backupEnd = { clusterId: 1n, index: 33, revision: 31 };
  expect(start(FORCE)).toBe(2);
  expect(lines).toContain(
    'the backup has 30 log entries that this member lacks, up to revision 31',
  );
});

test('a copy refuses a backup that is in use, until it has one of its own', () => {
  writeJoinRecord(joinRecord, { ...newJoinRecord(0n), isCopy: true });
  const flags = { backupUrl: 'file:///backup' };
  isBackupUsed = true;
  expect([start(), start(flags)]).toEqual([1, expect.stringContaining('is already in use')]);
  isBackupUsed = false;
  expect(start(flags)).toBe(1);
  isBackupUsed = true;
  expect(start(flags)).toBe(1);
});
