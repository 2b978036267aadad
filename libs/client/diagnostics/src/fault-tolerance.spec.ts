import { StatusErrorKind, type StatusResponse } from '@conclave/wire';
import type { MemberFacts } from './facts.js';
import { assessRestart, faultTolerance } from './fault-tolerance.js';
import { DOWN, clusterOf, errorOf, memberOf } from './testing/members.js';

const FRESH = { isFresh: true, isServing: true };

function verdicts(all: readonly MemberFacts[], evidence = FRESH): string[] {
  return all.map((one) => assessRestart(one, all, evidence).may);
}

function withThird(status: Partial<StatusResponse>): readonly MemberFacts[] {
  const healthy = memberOf(3).status as StatusResponse;
  return [...clusterOf('oo'), memberOf(3, { status: { ...healthy, ...status } })];
}

test.each([
  ['ooo', 1, 'Tolerates 1 member failure'],
  ['oox', 0, 'Tolerates no more member failures'],
  ['oxx', -1, 'Quorum is lost'],
  ['ooooo', 2, 'Tolerates 2 member failures'],
  ['oooox', 1, 'Tolerates 1 more member failure'],
  ['oo', 0, 'Tolerates no member failures'],
  ['o', 0, 'Tolerates no member failures'],
  ['oool', 1, 'Tolerates 1 member failure'],
])('cluster %s has %s spare voters: %j', (members, spare, text) => {
  expect(faultTolerance(clusterOf(members))).toMatchObject({ spare, text });
});

test.each([
  ['ooo', 1, 'yes', 'it transfers leadership first'],
  ['ooo', 2, 'yes', 'the other members keep quorum'],
  ['oooox', 2, 'yes', 'the other members keep quorum'],
  ['oox', 1, 'no', 'the cluster would have no quorum (n3 is unreachable)'],
  ['oo', 1, 'no', 'the cluster would have no quorum'],
  ['ol', 1, 'no', 'it is the only voting member'],
  ['ol', 2, 'yes', 'a learner does not vote'],
  ['oxo', 2, 'down', 'the member is down'],
])('in cluster %s, restarting member %d: %s, %s', (members, n, may, because) => {
  const all = clusterOf(members);
  expect(assessRestart(all[n - 1] as MemberFacts, all, FRESH)).toEqual({ may, because });
});

test('a member that is catching up, has no leader or has a stalled disk does not count', () => {
  expect(verdicts(withThird({ raftAppliedIndex: -9_000 }))).toEqual(['no', 'no', 'yes']);
  expect(verdicts(withThird({ leader: 0n }))).toEqual(['no', 'no', 'yes']);
  expect(faultTolerance(withThird({ leader: 0n })).spare).toBe(0);
  const stalled = withThird(errorOf(StatusErrorKind.DISK_STALLED));
  expect(verdicts(stalled)).toEqual(['no', 'no', 'yes']);
  expect(faultTolerance(stalled).spare).toBe(0);
});

test('an unresponsive member does not count while a peer still has a connection to it', () => {
  const peer = memberOf(1, { metrics: 'etcd_network_active_peers{Remote="3"} 1' });
  const all = [peer, memberOf(2), memberOf(3, DOWN)];
  expect(verdicts(all)).toEqual(['no', 'no', 'yes']);
  expect(faultTolerance(all).spare).toBe(0);
});

test('no restart is safe if the status is stale, requests fail, or a needed status is missing', () => {
  const unknown = ['unknown', 'unknown', 'unknown'];
  expect(verdicts(clusterOf('ooo'), { ...FRESH, isFresh: false })).toEqual(unknown);
  expect(verdicts(clusterOf('ooo'), { ...FRESH, isServing: false })).toEqual(unknown);
  expect(verdicts(clusterOf('oox'), { ...FRESH, isFresh: false })).toEqual(['no', 'no', 'down']);
  const older = [...clusterOf('oo'), memberOf(3, { status: null })];
  expect(verdicts(older)).toEqual(['unknown', 'unknown', 'yes']);
});
