// Recovers real members, and checks what their watchers receive.
import { type ChunkedMessage, encodeUtf8 } from '@conclave/base';
import { FEATURE_SUPPORTED, revisionBound } from '@conclave/statemachine';
import {
  PutRequest,
  RecoveryStart,
  RequestField,
  ResponseHeader,
  WatchCreateRequest,
  WatchResponse,
} from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import { MiniCluster, type MiniMember } from '../testing/mini-cluster.js';
import { GapCrossing } from './gap-crossing.js';

const KEY = encodeUtf8('k');
const RECOVERY_MS = Date.UTC(2027, 0, 1);

function propose(cluster: MiniCluster, field: number, body: Uint8Array): void {
  cluster.until('a leader', () => cluster.leader?.running.published === true);
  let isApplied = false;
  cluster.leader?.running.propose(proposal(field, body), 7_000, ({ ok }) => (isApplied = ok));
  cluster.until('the entry is applied', () => isApplied);
  cluster.advance(300);
}

function write(cluster: MiniCluster): void {
  propose(cluster, RequestField.PUT, PutRequest.encode(PutRequest.create({ key: KEY })));
}

/** Returns the events' revisions and the cancellation, as they arrive. */
function watch(member: MiniMember, startRevision: number): string[] {
  const received: string[] = [];
  const send = (message: ChunkedMessage): boolean => {
    const { events, canceled, compactRevision } = WatchResponse.decode(message.join());
    for (const { kv } of events) received.push(`put ${kv?.modRevision}`);
    if (canceled) received.push(`compacted ${compactRevision}`);
    return true;
  };
  const stream = member.running.watches.open(
    { send, fail() {} },
    (revision) => ResponseHeader.encode(ResponseHeader.create({ revision })),
    { checkCreate: () => null, checkExisting: () => null },
  );
  const createRequest = WatchCreateRequest.create({ key: KEY, startRevision });
  stream.request({ requestUnion: { $case: 'createRequest', createRequest } });
  return received;
}

/** A cluster that was recovered at revision 3. */
function recovered() {
  const cluster = new MiniCluster({ members: 3, seed: 1, catchUpEntries: 2, snapshotCount: 2 });
  cluster.until(
    'finalization',
    () => cluster.leader?.running.machine.feature === FEATURE_SUPPORTED,
  );
  write(cluster);
  write(cluster);
  const start = RecoveryStart.encode(RecoveryStart.create({ skipsRevisions: true }));
  propose(cluster, RequestField.RECOVERY_START, start);
  for (const member of cluster.members) cluster.crash(member);
  cluster.nowMs = RECOVERY_MS;
  for (const member of cluster.members) cluster.start(member);
  cluster.until('all serve', () => cluster.members.every(({ running }) => running.published));
  const follower = cluster.members.find((member) => member !== cluster.leader) as MiniMember;
  const end = follower.running.machine.store.gaps.last?.end ?? 0;
  expect(end).toBeGreaterThanOrEqual(revisionBound(RECOVERY_MS));
  const revisions = () => cluster.members.map(({ running }) => running.machine.store.revision);
  return { cluster, follower, end, revisions };
}

test('watches of clients that have seen no lost write continue across the gap', () => {
  const { cluster, follower, end, revisions } = recovered();
  const early = [0, 4, 3].map((start) => watch(follower, start));
  cluster.advance(1_000);
  expect(revisions()).toEqual([3, 3, 3]);
  write(cluster);
  const late = [end, 4, 3].map((start) => watch(follower, start));
  cluster.advance(300);
  const next = `put ${end + 1}`;
  expect(early).toEqual([[next], [next], ['put 3', next]]);
  expect(late).toEqual(early);
});

test('a watch from a lost revision is canceled, once every list has a higher revision', () => {
  const { cluster, follower, end, revisions } = recovered();
  const [intact, misled] = [watch(follower, 4), watch(follower, 5)];
  cluster.advance(1_000);
  expect([misled, revisions()]).toEqual([[`compacted ${end}`], [end, end, end]]);
  write(cluster);
  expect(watch(follower, end - 1)).toEqual([`compacted ${end}`]);
  expect(intact).toEqual([`put ${end + 1}`]);
});

test('a member that crosses the gap with a snapshot treats its watchers in the same way', () => {
  const { cluster, follower, end } = recovered();
  for (const { id } of cluster.members) {
    cluster.network.cut.add(`${id}>${follower.id}`).add(`${follower.id}>${id}`);
  }
  const [intact, misled] = [watch(follower, 4), watch(follower, 5)];
  for (let i = 0; i < 40; i++) write(cluster);
  expect(cluster.leader?.log.cut.index).toBeGreaterThan(follower.running.lastIndex);
  cluster.network.cut.clear();
  cluster.until('the member has caught up', () => intact.length === 40);
  expect(misled).toEqual([`compacted ${end}`]);
  expect(intact[0]).toBe(`put ${end + 1}`);
});

test('a watch from after an unknown gap is canceled, and other future revisions stay valid', () => {
  const { cluster, follower, end, revisions } = recovered();
  write(cluster);
  const starts = [end + 1e7, end + 50, end + 1e12, Number.MAX_SAFE_INTEGER];
  const received = starts.map((start) => watch(follower, start));
  cluster.advance(2_000);
  expect(received).toEqual([[`compacted ${end + 1}`], [], [], []]);
  expect(revisions()).toEqual([end + 1, end + 1, end + 1]);
});

test('a member that has yet to apply a gap does not cancel a watch from after it', () => {
  const { cluster, follower, end } = recovered();
  cluster.isolate(follower);
  const start = RecoveryStart.create({ skipsRevisions: true, revisionBound: end + 1e7 });
  propose(cluster, RequestField.RECOVERY_START, RecoveryStart.encode(start));
  write(cluster);
  const received = watch(follower, end + 1e7 + 2);
  cluster.advance(3_000);
  cluster.network.cut.clear();
  cluster.advance(3_000);
  write(cluster);
  expect(received).toEqual([`put ${end + 1e7 + 2}`]);
});

test('a crossing is proposed only with a leader, and again only after the last attempt has ended', () => {
  const attempts: (() => void)[] = [];
  const replica = {
    watches: { awaitsCrossing: true },
    leaderId: 0n,
    electionMs: 1_000,
    propose: (_entry: unknown, _timeoutMs: number, done: () => void) => attempts.push(done),
  };
  const crossing = new GapCrossing(replica as never);
  const poll = (): number => {
    crossing.poll();
    return attempts.length;
  };
  expect(poll()).toBe(0);
  replica.leaderId = 1n;
  expect([poll(), poll()]).toEqual([1, 1]);
  attempts[0]?.();
  expect(poll()).toBe(2);
});
