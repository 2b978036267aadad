import { encodeUtf8 } from '@conclave/base';
import { LocalEnd } from '@conclave/testkit';
import {
  CompactionRequest,
  LeaseGrantRequest,
  MemberUpdate,
  PutRequest,
  RequestField,
} from '@conclave/wire';
import { soleVoterEntry } from './raft/conf-entries.js';
import { MiniCluster } from './testing/mini-cluster.js';
import type { MiniMember } from './testing/mini-cluster.js';
import { POLL_MS } from './time/poll-scheduler.js';
import type { ProposalResult } from './types.js';

/** Tests a member's behaviour under disk failures, restarts and load. */
const FIELD_PUT = 4;
const FIELD_COMPACTION = 7;
const FIELD_LEASE_GRANT = 8;
const seed = Number(process.env['SEED'] ?? 31);

function propose(member: MiniMember, field: number, body: Uint8Array): ProposalResult[] {
  const results: ProposalResult[] = [];
  const bare = { session: 0n, sequence: 0, lowestUnanswered: 0 };
  member.running.propose({ field, body, ...bare }, 7_000, (result) => results.push(result));
  return results;
}

function put(member: MiniMember, key: string, value: string): ProposalResult[] {
  const request = PutRequest.create({ key: encodeUtf8(key), value: encodeUtf8(value) });
  return propose(member, FIELD_PUT, PutRequest.encode(request));
}

function leaderOf(cluster: MiniCluster): MiniMember {
  cluster.until('a leader', () => cluster.leader !== undefined);
  return cluster.leader as MiniMember;
}

function written(cluster: MiniCluster, results: readonly ProposalResult[]): void {
  cluster.until('the response', () => results.length > 0);
  expect(results[0]).toMatchObject({ ok: true, result: { ok: true } });
}

test('a member sends no responses or messages after a log write fails', () => {
  const cluster = new MiniCluster({ members: 3, seed });
  const leader = leaderOf(cluster);
  written(cluster, put(leader, 'a', '1'));
  leader.disk.inject = (operation) =>
    operation === 'write' ? { code: 'EIO', message: 'i/o error' } : null;
  const lost = put(leader, 'b', '1');
  expect(() => cluster.advance(200)).toThrow(/cannot write the WAL: .*i\/o error/);
  leader.disk.inject = null;
  const refused = put(leader, 'c', '1');
  expect(refused).toEqual([{ ok: false, code: 'stopped' }]);
  let read: unknown;
  leader.running.linearizableRead(7_000, (error) => (read = error));
  expect(read).toBe('stopped');
  leader.fatal = null;
  const term = leader.running.term;
  cluster.advance(5_000);
  expect(lost).toEqual([]);
  // It sent no more messages, so the other members elected a new leader.
  const other = cluster.members.find((m) => m !== leader && m.running.isLeader);
  expect(other?.running.term).toBeGreaterThan(term);
  let stopped = false;
  leader.running.stop(() => (stopped = true));
  expect(stopped).toBe(true);
});

test('a failed state write stops the member', () => {
  const cluster = new MiniCluster({ members: 1, seed });
  const member = leaderOf(cluster);
  written(cluster, put(member, 'a', '1'));
  member.engine.fail({ code: 'EIO', message: 'i/o error' });
  put(member, 'b', '1');
  expect(() => cluster.advance(600)).toThrow(/cannot write the state: i\/o error/);
  expect(put(member, 'c', '1')).toEqual([{ ok: false, code: 'stopped' }]);
});

test('small changes are written twice a second, and sooner if a caller waits for them', () => {
  const cluster = new MiniCluster({ members: 1, seed });
  const member = leaderOf(cluster);
  const batches = jest.spyOn(member.engine, 'write');
  for (let i = 0; i < 100; i++) {
    put(member, 'a', '1');
    cluster.advance(20);
  }
  expect(batches.mock.calls.length).toBeLessThanOrEqual(4);
  for (let i = 0; i < 3; i++) {
    written(cluster, put(member, 'a', '2'));
    const done = jest.fn();
    member.running.machine.store.whenWritten(done);
    cluster.advance(150);
    expect(done).toHaveBeenCalled();
  }
});

test('a single member that replays a long log is elected in the next term', () => {
  const cluster = new MiniCluster({ members: 1, seed });
  const member = leaderOf(cluster);
  for (let i = 0; i < 40; i++) {
    const results = Array.from({ length: 50 }, (_, k) => put(member, `k${i}-${k}`, 'x'));
    for (const result of results) written(cluster, result);
  }
  const { term } = member.running;
  cluster.crash(member);
  cluster.start(member);
  expect(leaderOf(cluster).running.term).toBe(term + 1);
});

test('a compaction that was interrupted by a crash completes after the restart', () => {
  const cluster = new MiniCluster({ members: 1, seed, flushIntervalMs: 60 });
  const member = leaderOf(cluster);
  for (let i = 0; i < 400; i++) written(cluster, put(member, 'k', `${i}`));
  const { store } = member.running.machine;
  const { revision } = store;
  // The compaction is scheduled but makes no progress before the crash.
  store.compactionStep = () => false;
  const request = CompactionRequest.create({ revision });
  const results = propose(member, FIELD_COMPACTION, CompactionRequest.encode(request));
  written(cluster, results);
  cluster.advance(200);
  cluster.crash(member);
  cluster.start(member);
  expect(member.running.machine.store.compactRevision).toBe(revision);
  let done = false;
  member.running.machine.store.whenCompacted(revision, () => (done = true));
  cluster.until('it is finished', () => done);
});

test('acknowledgements queued behind a write are sent without another write', () => {
  const cluster = new MiniCluster({ members: 3, seed });
  const leader = leaderOf(cluster);
  cluster.advance(3_000);
  const follower = cluster.members.find((m) => m !== leader) as MiniMember;
  const { log } = follower;
  const append = log.append.bind(log);
  const held: (() => void)[] = [];
  let empty = 0;
  log.append = (request, done) => {
    if (request.entries.length === 0 && request.hardState === null) empty++;
    append(request, (failure) => held.push(() => done(failure)));
  };
  // The follower's write stays in flight while the others commit.
  for (let i = 0; i < 5; i++) written(cluster, put(leader, 'k', `${i}`));
  cluster.advance(300);
  expect(held.length).toBeGreaterThan(0);
  expect(leader.running.matchIndex(follower.id)).toBeLessThan(leader.running.lastIndex);
  while (held.length > 0) (held.shift() as () => void)();
  cluster.advance(200);
  expect(leader.running.matchIndex(follower.id)).toBe(leader.running.lastIndex);
  expect(follower.running.appliedIndex).toBe(leader.running.appliedIndex);
  expect(empty).toBe(0);
});

test('the timers of an idle member run on time', () => {
  const cluster = new MiniCluster({ members: 3, seed });
  leaderOf(cluster);
  cluster.advance(5_000);
  const lateMs: number[] = [];
  for (const { running } of cluster.members) {
    for (const delayMs of [15, 45, 170]) {
      const dueMs = cluster.nowMs + delayMs;
      running.after(delayMs, () => lateMs.push(cluster.nowMs - dueMs));
    }
  }
  cluster.advance(2_000);
  expect(lateMs).toHaveLength(9);
  expect(Math.max(...lateMs)).toBeLessThanOrEqual(POLL_MS);
});

test('a stopped member does not poll in a busy loop', () => {
  const cluster = new MiniCluster({ members: 1, seed });
  const { running } = leaderOf(cluster);
  running.stop(() => undefined);
  cluster.nowMs += 2_000;
  expect(running.nextPollMs(() => undefined)).toBeGreaterThan(cluster.nowMs);
});

test("a paused leader does not expire leases in its successor's term", () => {
  const cluster = new MiniCluster({ members: 3, seed });
  const old = leaderOf(cluster);
  const grant = LeaseGrantRequest.encode(LeaseGrantRequest.create({ ID: 7n, TTL: 2 }));
  written(cluster, propose(old, FIELD_LEASE_GRANT, grant));
  // Pause the leader: it gets no ticks or messages, and is unaware that it was replaced.
  const stopped = old.running;
  const receive = stopped.receive.bind(stopped);
  old.isPaused = true;
  const others = cluster.members.filter((m) => m !== old);
  for (const { id } of others) cluster.network.cut.add(`${id}>${old.id}`).add(`${old.id}>${id}`);
  cluster.until('another leader', () => others.some((m) => m.running.isLeader));
  const next = others.find((m) => m.running.isLeader) as MiniMember;
  const { leases } = next.running.machine;
  const renewFor = (ms: number): void => {
    for (const endMs = cluster.nowMs + ms; cluster.nowMs < endMs; cluster.advance(100)) {
      expect(leases.renew(7n, cluster.nowMs)).toBe(2);
    }
  };
  renewFor(4_000);
  // Resume it, so that it polls immediately after the first message of the new term.
  cluster.network.cut.clear();
  stopped.receive = (from, messages) => {
    receive(from, messages);
    old.isPaused = false;
    stopped.poll();
  };
  renewFor(1_000);
  expect(stopped.isLeader).toBe(false);
  expect(leases.exists(7n)).toBe(true);
});

test.each([
  [1, 'logs nothing, because it sends no heartbeats'],
  [3, 'logs that heartbeats were late'],
])('a stalled leader of %i members %s', (members) => {
  const cluster = new MiniCluster({ members, seed });
  const leader = leaderOf(cluster);
  cluster.nowMs += 1_000;
  cluster.advance(20);
  const late = leader.lines.filter((line) => line.includes('failed to send out heartbeat'));
  expect(late).toHaveLength(members === 1 ? 0 : 1);
  expect(late.join()).not.toContain('disk');
});

test("the transport receives a member's new URLs when the update is applied", () => {
  const cluster = new MiniCluster({ members: 3, seed });
  const leader = leaderOf(cluster);
  const peerUrls = ['http://10.0.0.9:2380'];
  const update = MemberUpdate.encode({ memberID: 3n, peerUrls });
  written(cluster, propose(leader, RequestField.MEMBER_UPDATE, update));
  const others = cluster.members.filter((m) => m.id !== 3n);
  cluster.until('all know it', () => {
    return others.every((m) => cluster.network.ends.get(m.id)?.urls.get(3n)?.[0] === peerUrls[0]);
  });
});

test('a forced member connects to none of its former peers while it replays its log', () => {
  const cluster = new MiniCluster({ members: 3, seed });
  const member = leaderOf(cluster);
  written(cluster, put(member, 'a', '1'));
  cluster.advance(12_000);
  const { log, id } = member;
  const [term, commit] = [log.hardState.term + 1, log.lastIndex + 1];
  const entries = [soleVoterEntry(id, term, commit)];
  log.append({ hardState: { term, vote: 0n, commit }, entries }, () => undefined);
  cluster.tasks.run();
  cluster.crash(member);
  const setPeer = jest.spyOn(LocalEnd.prototype, 'setPeer');
  cluster.start(member);
  expect(member.running.machine.members).toMatchObject([{ id }]);
  expect(setPeer).not.toHaveBeenCalled();
  setPeer.mockRestore();
});
