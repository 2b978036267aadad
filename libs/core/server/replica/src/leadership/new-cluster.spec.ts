/** A new cluster enables its features once a quorum runs, and serves only then. */
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { ClusterMemberAttrSetRequest, RequestField } from '@conclave/wire';
import { ApiCluster } from '../../../api/src/testing/api-cluster.js';
import { proposal } from '../member-proposal.js';
import { MiniCluster, type MiniMember } from '../testing/mini-cluster.js';

const NEW = FEATURE_SUPPORTED;
const OLD = NEW - 1;
const last = (cluster: ApiCluster) => cluster.members.at(-1) as MiniMember;

test.each([
  { members: 1, started: 1 },
  { members: 3, started: 3 },
  { members: 3, started: 2 },
])(
  '$started of $members members are ready only at the current number, and without delay',
  (options) => {
    const cluster = new MiniCluster({ ...options, seed: 1 });
    const running = cluster.members.flatMap(({ process }) => process ?? []);
    const numbersAtReady: number[] = [];
    for (const { readiness, replica } of running)
      readiness.onChange(() => numbersAtReady.push(replica.machine.feature));
    cluster.until('there is a leader', () => cluster.leader !== undefined);
    cluster.until('all are ready', () => running.every(({ readiness }) => readiness.isReady), 300);
    expect(numbersAtReady).toEqual(running.map(() => NEW));
  },
);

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

test('an older member that starts later stops before it applies the feature number', () => {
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
