/** The checks of a membership change or a finalization hold when the change takes effect. */
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { ClusterService, KvService, MessageType, UpgradeService } from '@conclave/wire';
import type { MiniMember } from '../../../replica/src/testing/mini-cluster.js';
import { ApiCluster, startCall } from '../testing/api-cluster.js';

const UNHEALTHY = 'etcdserver: unhealthy cluster';

let cluster: ApiCluster;
let leader: MiniMember;
let origin: MiniMember;
let other: MiniMember;

function start(members = 3, features?: number[]): void {
  cluster = new ApiCluster({ members, ...(features && { features }) });
  cluster.advance(6_000);
  leader = cluster.currentLeader;
  [origin, other] = cluster.followers as [MiniMember, MiniMember];
}

const voters = (): number => origin.running.machine.members.filter((m) => !m.isLearner).length;
const add = (at: MiniMember, port = 2_009) =>
  startCall(cluster.clientPort(at), ClusterService.memberAdd, {
    peerURLs: [`http://127.0.0.1:${port}`],
  });
const remove = (at: MiniMember, { id }: MiniMember) =>
  startCall(cluster.clientPort(at), ClusterService.memberRemove, { ID: id });

/** Its connections stay open, as after a power loss. */
function silence({ id }: MiniMember): void {
  cluster.network.drops = (from, to) => from === id || to === id;
}

/** Lets the leader confirm a read, but loses the next proposal together with the leader. */
function loseAtProposal(lose: (member: MiniMember) => void): void {
  let isSent = false;
  cluster.network.drops = (_from, _to, { type }) => (isSent ||= type === MessageType.PROPOSE);
  cluster.until('the proposal is sent', () => isSent);
  cluster.network.drops = () => false;
  lose(leader);
}

function expectServing(): void {
  const put = startCall(cluster.clientPort(origin), KvService.put, { key: Uint8Array.of(1) });
  expect(cluster.outcome(put)).toBe('ok');
}

describe.each([
  ['crashes', (member: MiniMember) => cluster.crash(member)],
  ['loses power', silence],
])('if the leader %s', (_name, lose) => {
  describe.each([
    ['adding a voter', () => add(origin)],
    ['removing a survivor', () => remove(origin, other)],
  ])('%s is rejected', (_change, request) => {
    test.each([
      ['before the request', () => lose(leader)],
      ['with the proposal', () => loseAtProposal(lose)],
    ])('%s', (_when, fail) => {
      start();
      const call = request();
      fail();
      expect([cluster.outcome(call), voters()]).toEqual([UNHEALTHY, 3]);
      expectServing();
    });
  });

  test('a change that is still safe is repeated', () => {
    start();
    const call = remove(origin, leader);
    loseAtProposal(lose);
    expect([cluster.outcome(call), voters()]).toEqual(['ok', 2]);
  });

  test('a finalization is rejected, because the leader may be downgrading', () => {
    const features = Array<number>(3).fill(FEATURE_SUPPORTED);
    start(3, features);
    features.fill(FEATURE_SUPPORTED + 1);
    for (const member of cluster.members) {
      cluster.crash(member);
      cluster.start(member);
      cluster.untilReady();
    }
    cluster.advance(1_000);
    leader = cluster.currentLeader;
    const call = startCall(cluster.clientPort(cluster.followers[0]!), UpgradeService.finalize);
    lose(leader);
    expect(cluster.outcome(call)).toContain(`m${leader.id} is not connected`);
  });
});

test('a former leader counts as healthy after a transfer, and once it responds again', () => {
  start();
  leader.running.transferLeader(other.id, 1_000, () => undefined);
  cluster.until('the transfer', () => origin.running.leaderId === other.id);
  expect(origin.running.connectedForMs(leader.id)).toBeGreaterThan(5_000);
  silence(other);
  cluster.until('the election', () => ![0n, other.id].includes(origin.running.leaderId));
  expect(origin.running.connectedForMs(other.id)).toBe(0);
  cluster.network.drops = () => false;
  cluster.advance(2_000);
  expect(cluster.outcome(add(origin))).toBe('ok');
});

test.each([
  ['at one follower', () => [origin, origin, origin]],
  ['at the leader', () => [leader, leader, leader]],
  ['at different members', () => [origin, other, leader]],
])('concurrent additions %s are checked one after another', (_name, members) => {
  start();
  const calls = members().map((member, i) => add(member, 2_007 + i));
  const outcomes = calls.map((call) => cluster.outcome(call)).sort();
  expect(outcomes).toEqual([expect.stringContaining('not enough started members'), 'ok', 'ok']);
  expect(voters()).toBe(5);
  expectServing();
});

test('a promotion that a leader change interrupts is checked by the next leader', () => {
  start();
  const learner = cluster.newMember();
  cluster.ok(ClusterService.memberAdd, { peerURLs: [learner.peerUrl], isLearner: true });
  cluster.start(learner);
  cluster.untilReady();
  const probe = jest.spyOn(leader.running, 'memberChannel');
  leader.running.transferLeader(other.id, 1_000, () => undefined);
  startCall(cluster.clientPort(leader), ClusterService.memberPromote, { ID: learner.id });
  cluster.advance(1_000);
  // This network has no channels, so the call can only try to reach the new leader.
  expect(probe).toHaveBeenCalledWith(other.id);
  expect(voters()).toBe(3);
});

test('the leader does not count a follower that has frozen', () => {
  start();
  silence(other);
  cluster.advance(1_100);
  const outcomes = [add(leader), remove(leader, origin)].map((call) => cluster.outcome(call));
  expect(outcomes).toEqual([UNHEALTHY, UNHEALTHY]);
  expect(cluster.outcome(remove(leader, other))).toBe('ok');
});

test('a learner that is down is not promoted if the quorum would need it', () => {
  start();
  const learner = cluster.newMember();
  cluster.ok(ClusterService.memberAdd, { peerURLs: [learner.peerUrl], isLearner: true });
  cluster.start(learner);
  cluster.untilReady();
  for (const member of [learner, other]) cluster.crash(member);
  cluster.advance(100);
  const call = startCall(cluster.clientPort(leader), ClusterService.memberPromote, {
    ID: learner.id,
  });
  expect(cluster.outcome(call)).toBe(UNHEALTHY);
  expectServing();
});

// A change takes effect when it is applied, and a commit index alone is not written. One of two voters is
// destroyed just after a third is added. The other restarts with the old configuration, which needs both.
test('expected failure: two voters cannot lose one until the addition of a third is durably committed', () => {
  start(2);
  const third = cluster.newMember();
  expect(cluster.outcome(add(leader, 2_003))).toBe('ok');
  for (const member of [leader, origin]) cluster.crash(member);
  for (const member of [origin, third]) cluster.start(member);
  cluster.advance(30_000);
  expect({ voters: voters(), leader: cluster.leader?.id }).toEqual({
    voters: 2,
    leader: undefined,
  });
});
