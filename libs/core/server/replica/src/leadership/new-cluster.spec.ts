/** A new cluster enables its features once a quorum runs. */
import { AUTOMATIC_FEATURE_MAX, FEATURE_SUPPORTED } from '@conclave/statemachine';
import { ClusterMemberAttrSetRequest, QuotaService, RequestField } from '@conclave/wire';
import { ApiCluster } from '../../../api/src/testing/api-cluster.js';
import { proposal } from '../member-proposal.js';
import type { MiniMember } from '../testing/mini-cluster.js';

const OLD = AUTOMATIC_FEATURE_MAX;
const NEW = FEATURE_SUPPORTED;
const featureOf = (cluster: ApiCluster): number => cluster.currentLeader.running.machine.feature;
const last = (cluster: ApiCluster) => cluster.members.at(-1) as MiniMember;

test.each([
  ['authentication', (cluster: ApiCluster) => cluster.enableAuthentication()],
  [
    'a quota',
    (cluster: ApiCluster) => cluster.ok(QuotaService.set, { prefix: Uint8Array.of(1), maxKeys: 1 }),
  ],
])('the first request may enable %s', (_name, enable) => {
  const cluster = new ApiCluster({ started: 2 });
  const startMs = cluster.nowMs;
  enable(cluster);
  expect([featureOf(cluster), cluster.nowMs - startMs < 3_000]).toEqual([NEW, true]);
});

test('the absent members are listed as unstarted, and reach the same state later', () => {
  const cluster = new ApiCluster({ members: 5, started: 3 }).settle();
  const { machine } = cluster.currentLeader.running;
  expect(machine.members.map(({ name }) => name)).toEqual(['m1', 'm2', 'm3', '', '']);
  cluster.start(last(cluster));
  cluster.untilReady();
  cluster.advance(100);
  expect(last(cluster).running.machine.members).toEqual(machine.members);
  expect([machine.members[4]?.name, last(cluster).running.machine.feature]).toEqual(['m5', NEW]);
});

test('a member that started and stopped does not delay the features', () => {
  const cluster = new ApiCluster();
  expect(featureOf(cluster)).toBe(0);
  cluster.crash(cluster.followers[0] as MiniMember);
  cluster.settle();
});

test('an older member that starts a moment later limits the feature number', () => {
  const cluster = new ApiCluster({ started: 2, features: [NEW, NEW, OLD] });
  cluster.advance(1_000);
  cluster.start(last(cluster));
  cluster.advance(10_000);
  expect(featureOf(cluster)).toBe(OLD);
});

test('an older member of the quorum limits the feature number', () => {
  const cluster = new ApiCluster({ started: 2, features: [NEW, OLD, NEW] });
  cluster.advance(10_000);
  expect(featureOf(cluster)).toBe(OLD);
});

test('an older member that starts too late stops before it applies the feature number', () => {
  const cluster = new ApiCluster({ started: 2, features: [NEW, NEW, OLD] }).settle();
  cluster.start(last(cluster));
  expect(() => cluster.advance(5_000)).toThrow(`this cluster uses feature number ${NEW}`);
  expect(last(cluster).running.machine.feature).toBe(0);
});

test('a member that the leader has published as absent by mistake publishes itself again', () => {
  const cluster = new ApiCluster().settle();
  const request = ClusterMemberAttrSetRequest.create({ memberID: 3n, feature: NEW });
  const body = ClusterMemberAttrSetRequest.encode(request);
  const { running } = cluster.currentLeader;
  const names: unknown[] = [];
  running.propose(proposal(RequestField.CLUSTER_MEMBER_ATTR_SET, body), 1_000, () => {
    names.push(running.machine.members[2]?.name);
  });
  cluster.advance(2_000);
  expect([...names, running.machine.members[2]?.name]).toEqual(['', 'm3']);
});
