// Reverts the disks of real members, and checks what their peers conclude.
import { encodeUtf8 } from '@conclave/base';
import { bootstrapMember, restoredLog } from '@conclave/member';
import { bumpedRevisionRow } from '@conclave/mvcc';
import { restoredRows } from '@conclave/statemachine';
import type { MemoryHome } from '@conclave/testkit';
import { PutRequest, RequestField } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import { MiniCluster, type MiniMember } from '../testing/mini-cluster.js';

function write(cluster: MiniCluster, count: number): void {
  const body = PutRequest.encode(PutRequest.create({ key: encodeUtf8('k') }));
  cluster.until('a leader', () => cluster.leader?.running.published === true);
  let written = 0;
  for (let i = 0; i < count; i++) {
    cluster.leader?.running.propose(proposal(RequestField.PUT, body), 7_000, (result) => {
      if (result.ok) written++;
    });
    cluster.until('the write is applied', () => written > i);
  }
  cluster.advance(300);
}

/** Returns a stopped cluster, and copies of its disks from before `lost` writes. */
function withOldCopies(seed: number, lost: number) {
  const cluster = new MiniCluster({ members: 3, seed, catchUpEntries: 5, snapshotCount: 5 });
  const stopAll = (): void => cluster.members.forEach((member) => cluster.crash(member));
  cluster.until('an epoch', () => cluster.members.every((m) => m.running.machine.timeline.origin));
  write(cluster, 1);
  stopAll();
  const copies = cluster.members.map(({ home }) => home.copy());
  for (const member of cluster.members) cluster.start(member);
  write(cluster, lost);
  stopAll();
  const revert = (member: MiniMember): void => {
    member.home = copies[Number(member.id) - 1] as MemoryHome;
    cluster.start(member);
  };
  return { cluster, revert, members: cluster.members as [MiniMember, MiniMember, MiniMember] };
}

const forksOf = (member: MiniMember): bigint[] =>
  member.running.timeline.forks.map(({ peerId }) => peerId).sort();

describe.each([1, 2, 3])('with seed %i', (seed) => {
  test.each([
    ['longer', 5, 40],
    ['shorter', 40, 2],
    ['equally long', 5, 5],
  ])('a reverted majority with a %s log and the intact member stay apart', (_n, lost, added) => {
    const { cluster, revert, members } = withOldCopies(seed, lost);
    const [a, b, c] = members;
    revert(a);
    revert(b);
    write(cluster, added);
    const { term } = a.running;
    cluster.start(c);
    const { lastIndex } = c.running;
    cluster.advance(5_000);
    expect(members.map(forksOf)).toEqual([[3n], [3n], [1n, 2n]]);
    expect(c.lines).toContain('the timeline of this member has forked from that of a peer');
    expect(a.running.isConnected(3n)).toBe(false);
    write(cluster, 1);
    expect(a.running.term).toBe(term);
    expect([c.running.published, c.running.lastIndex]).toEqual([false, lastIndex]);
  });

  test('a member that has merely missed writes and elections catches up', () => {
    const { cluster, members } = withOldCopies(seed, 5);
    const [a, b, c] = members;
    cluster.start(a);
    cluster.start(b);
    write(cluster, 40);
    cluster.start(c);
    cluster.until('it has caught up', () => c.running.published);
    expect(members.flatMap(forksOf)).toEqual([]);
    expect(c.running.timeline.epochs).toEqual(a.running.machine.timeline.epochs);
  });
});

test('a fork is cleared when the member returns with data of the same timeline', () => {
  const { cluster, revert, members } = withOldCopies(1, 5);
  const [a, b, c] = members;
  revert(a);
  revert(b);
  write(cluster, 10);
  cluster.start(c);
  cluster.until('the fork is found', () => forksOf(a).length + forksOf(b).length === 2);
  cluster.crash(c);
  cluster.advance(100);
  revert(c);
  cluster.until('it has caught up', () => c.running.published);
  expect(members.flatMap(forksOf)).toEqual([]);
});

test('no epoch starts below feature number 10', () => {
  const cluster = new MiniCluster({ members: 3, seed: 1, features: [9, 9, 9] });
  write(cluster, 1);
  cluster.advance(3_000);
  expect(cluster.members.flatMap(({ running }) => running.timeline.epochs)).toEqual([]);
});

test('a snapshot that replaces the uncommitted first request is not a fork', () => {
  const log = { catchUpEntries: 5, snapshotCount: 5, flushIntervalMs: 100 };
  const cluster = new MiniCluster({ members: 3, seed: 1, features: [9, 9, 9], ...log });
  const { members, network } = cluster;
  cluster.afterTask = () => {
    for (const { id } of members) network.cut.add(`${cluster.leader?.id}>${id}`);
  };
  // The three initial entries are followed by the leader's empty entry and its first request.
  cluster.until('the first request', () => (cluster.leader?.log.lastIndex ?? 0) >= 5);
  const first = cluster.leader as MiniMember;
  cluster.afterTask = null;
  cluster.crash(first);
  network.cut.clear();
  write(cluster, 40);
  cluster.advance(3_000);
  cluster.start(first);
  cluster.afterTask = () => {
    if (first.log.cut.index === 0) return;
    // The log has been replaced, but the state is still loading.
    cluster.afterTask = null;
    first.process?.poll();
  };
  cluster.advance(5_000);
  expect(first.lines).toContain('applied snapshot');
  expect([first.running.published, ...members.flatMap(forksOf)]).toEqual([true]);
});

/** Replaces the data with a restored state at `revision`. With null, the member starts empty. */
function restore(cluster: MiniCluster, member: MiniMember, revision: number | null): void {
  cluster.crash(member);
  member.home.wipe();
  if (revision === null) return;
  const members = cluster.members.map(({ id }) => ({ id, peerURLs: [`http://m${id}`] }));
  const log = restoredLog(members.map(({ id }) => id));
  const rows = [...restoredRows({ ...log.cut, feature: 10, members }), bumpedRevisionRow(revision)];
  const ops = rows.map((row) => ({ type: 'put' as const, ...row }));
  bootstrapMember(
    member.home,
    { clusterId: 77n, memberId: member.id, incarnation: member.id },
    log,
    { logSegmentBytes: 64 * 1024 },
    (engine, filled) => engine.write(ops, () => engine.flush(() => filled(null))),
    () => undefined,
  );
  cluster.tasks.run();
  member.home.crash(false, 'all');
}

function restoredCluster(revisions: readonly (number | null)[]) {
  const cluster = new MiniCluster({ members: 3, seed: 1 });
  cluster.members.forEach((member, i) => restore(cluster, member, revisions[i] ?? null));
  return { cluster, members: cluster.members as [MiniMember, MiniMember, MiniMember] };
}

test.each([
  ['one is not restored', [50, 50, null]],
  ['only one is restored', [null, null, 50]],
  ['one has another backup', [50, 50, 40]],
])('members hold no election while %s', (_name, revisions) => {
  const { cluster, members } = restoredCluster(revisions);
  for (const member of members) cluster.start(member);
  cluster.advance(15_000);
  expect([cluster.leader, ...members.map(forksOf)]).toEqual([undefined, [3n], [3n], [1n, 2n]]);
  expect(members.every(({ running }) => running.timeline.forks[0]?.hasOtherStart)).toBe(true);

  restore(cluster, members[2], revisions[0] ?? null);
  cluster.advance(11_000);
  write(cluster, 1);
  cluster.start(members[2]);
  cluster.until('it has caught up', () => members[2].running.published);
  expect(members.flatMap(forksOf)).toEqual([]);
});

test('a member that was not restored does not join later, even after the others have restarted', () => {
  const { cluster, members } = restoredCluster([50, 50, null]);
  const [a, b, c] = members;
  for (let run = 0; run < 2; run++) {
    for (const member of [a, b]) cluster.crash(member);
    for (const member of [a, b]) cluster.start(member);
    write(cluster, 3);
    cluster.advance(11_000);
  }
  cluster.start(c);
  cluster.advance(5_000);
  expect([c.running.published, ...members.map(forksOf)]).toEqual([false, [3n], [3n], [1n, 2n]]);
  write(cluster, 1);
});
