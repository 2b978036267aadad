/** When a member serves gateways and other members. */
import { CallerMetadata, type Metadata } from '@conclave/base';
import {
  AuthService,
  ClusterService,
  InsightService,
  KvService,
  MessageType,
  WatchCreateRequest,
  WatchService,
} from '@conclave/wire';
import { ApiCluster, startCall } from '../../api/src/testing/api-cluster.js';
import { KEY } from '../../api/src/testing/sample-requests.js';
import type { MiniMember } from '../../replica/src/testing/mini-cluster.js';

const CATCHING_UP = 'conclave: the member has not caught up with the cluster since it started';
const ANONYMOUS = 'etcdserver: user name is empty';
const FORWARDED: Metadata = new Map([
  ['conclave-forwarded', '1'],
  [CallerMetadata.USER, 'root'],
]);
/** Longer than a restarted member waits for a leader. */
const ISOLATED_MS = 4_000;

let cluster: ApiCluster;
let member: MiniMember;

function start(members = 3): void {
  cluster = new ApiCluster({ members }).putSecret();
  member = cluster.followers[0] as MiniMember;
  // The commit index is stored with a later entry.
  cluster.ok(KvService.put, { key: Uint8Array.of(1) });
  cluster.advance(100);
}

function read(at = member, metadata?: Metadata): string {
  const request = { key: KEY, serializable: true };
  const call = startCall(cluster.peerPort(at), KvService.range, request, metadata);
  return cluster.outcome(call) === 'ok' ? `${call.responses[0]?.count} key` : cluster.outcome(call);
}

function watch(port: 'peerPort' | 'clientPort', metadata?: Metadata) {
  const createRequest = WatchCreateRequest.create({ key: KEY });
  const requestUnion = { $case: 'createRequest', createRequest } as const;
  return startCall(cluster[port](member), WatchService.watch, { requestUnion }, metadata);
}

const reportedLeader = () => cluster.network.ends.get(member.id)?.side.members().leaderId;

function withholdEntries(): void {
  cluster.network.drops = (_from, to, { type }) => to === member.id && type === MessageType.APPEND;
}

function restartAlone(): void {
  for (const one of cluster.members) if (one.process !== null) cluster.crash(one);
  cluster.start(member);
  cluster.advance(ISOLATED_MS);
}

test('a member that has a leader serves nothing until it has caught up', () => {
  start();
  cluster.crash(member);
  cluster.enableAuthentication();
  withholdEntries();
  cluster.start(member);
  cluster.advance(2 * ISOLATED_MS);
  expect([member.running.leaderId > 0n, reportedLeader()]).toEqual([true, 0n]);
  expect([read(), read(member, FORWARDED)]).toEqual([CATCHING_UP, CATCHING_UP]);
  cluster.network.drops = () => false;
  cluster.untilReady();
  expect([read(), read(member, FORWARDED)]).toEqual([ANONYMOUS, '1 key']);
  expect(reportedLeader()).toBe(cluster.currentLeader.id);
});

test('only another member may query the progress of a member that is catching up', () => {
  start();
  cluster.crash(member);
  cluster.start(member);
  const report = (metadata?: Metadata) =>
    startCall(cluster.peerPort(member), InsightService.report, {}, metadata).ended?.message;
  expect(report()).toBe(CATCHING_UP);
  // The handler is reached. It needs a process, which this member does not have.
  expect(report(FORWARDED)).toContain('unknown method');
});

test('a restarted member without a quorum serves its own state, but is not ready', () => {
  start();
  restartAlone();
  expect([read(), member.process?.readiness.isReady]).toEqual(['1 key', false]);
});

test('a restarted member waits for a leader before it serves its own state', () => {
  start();
  cluster.crash(member);
  cluster.isolate(member);
  cluster.start(member);
  cluster.advance(2_500);
  expect(read()).toBe(CATCHING_UP);
});

test('a member without a quorum enforces the authentication that it has applied', () => {
  start();
  cluster.enableAuthentication();
  cluster.advance(100);
  restartAlone();
  expect([read(), read(member, FORWARDED)]).toEqual([ANONYMOUS, '1 key']);
});

test('it serves nothing if the entry that enables authentication looks uncommitted', () => {
  start();
  cluster.addUser('root', 'root');
  const index = cluster.currentLeader.running.lastIndex + 1;
  cluster.network.drops = (_from, to, { commit }) => to === member.id && commit >= index;
  cluster.ok(AuthService.authEnable);
  cluster.advance(100);
  restartAlone();
  expect([member.running.lastIndex, member.running.commitIndex]).toEqual([index, index - 1]);
  expect(read()).toBe(CATCHING_UP);
});

test('it serves nothing while it searches a long log for that entry', () => {
  start();
  cluster.addUser('root', 'root');
  const first = cluster.currentLeader.running.lastIndex + 1;
  cluster.network.drops = (_from, to, message) => {
    if (to === member.id) Object.assign(message, { commit: Math.min(message.commit, first - 1) });
    return false;
  };
  // Each of these entries takes one read of the log.
  for (let n = 0; n < 2; n++)
    cluster.ok(KvService.put, { key: KEY, value: new Uint8Array(1 << 20) });
  cluster.ok(AuthService.authEnable);
  cluster.advance(100);
  for (const one of cluster.members) cluster.crash(one);
  cluster.start(member);
  const opened = jest.fn();
  member.process?.readiness.onChange(opened);
  cluster.advance(2 * ISOLATED_MS);
  expect([member.running.lastIndex, member.running.commitIndex]).toEqual([first + 2, first - 1]);
  expect(opened).not.toHaveBeenCalled();
});

test('it serves nothing if a peer has committed entries that it lacks', () => {
  start(5);
  const peer = cluster.followers[1] as MiniMember;
  cluster.crash(member);
  cluster.enableAuthentication();
  cluster.advance(100);
  for (const one of cluster.members) if (one !== peer && one !== member) cluster.crash(one);
  cluster.start(member);
  cluster.advance(2 * ISOLATED_MS);
  expect([read(), read(peer)]).toEqual([CATCHING_UP, ANONYMOUS]);
});

test('a new member that has never caught up serves nothing without a quorum', () => {
  start();
  member = cluster.newMember();
  cluster.settle().ok(ClusterService.memberAdd, { peerURLs: [member.peerUrl] });
  cluster.network.drops = (from, _to, { type }) =>
    from === member.id && type === MessageType.PROPOSE;
  cluster.start(member);
  cluster.advance(1_000);
  restartAlone();
  expect([member.running.machine.store.revision > 1, read()]).toEqual([true, CATCHING_UP]);
});

test('streams that began without a quorum end before the member catches up', () => {
  start();
  cluster.crash(member);
  cluster.ok(KvService.put, { key: KEY });
  cluster.enableAuthentication();
  cluster.isolate(member);
  cluster.start(member);
  cluster.advance(ISOLATED_MS);
  const call = watch('peerPort');
  cluster.network.cut.clear();
  cluster.untilReady();
  expect(call.responses.map(({ created, events }) => [created, events])).toEqual([[true, []]]);
  expect(call.ended?.message).toBe(CATCHING_UP);
});

test.each([
  ['without a quorum', restartAlone],
  ['with a quorum', () => undefined],
])('a member that awaits authentication serves nothing %s', (_name, lose) => {
  start();
  lose();
  cluster.crash(member);
  cluster.start(member);
  member.process?.readiness.awaitAuthentication();
  cluster.advance(ISOLATED_MS);
  expect([read(), reportedLeader()]).toEqual([CATCHING_UP, 0n]);
});

describe('a running member that lags behind the enabling of authentication', () => {
  beforeEach(() => {
    start();
    withholdEntries();
    cluster.enableAuthentication();
  });

  test('holds the watch of a user who has logged in', () => {
    const call = watch('clientPort', cluster.root);
    cluster.advance(500);
    cluster.network.drops = () => false;
    cluster.ok(KvService.put, { key: Uint8Array.of(1) });
    cluster.advance(1_000);
    expect(call.responses).toMatchObject([{ created: true, canceled: false }]);
  });

  test.each([
    ['a linearizable read', ClusterService.memberList, { linearizable: true }],
    [
      'a membership change',
      ClusterService.memberAdd,
      { peerURLs: ['http://127.0.0.1:2009'], isLearner: true },
    ],
  ] as const)('checks the permission for %s after it has caught up', (_name, method, fields) => {
    cluster.advance(6_000);
    const call = startCall<object, unknown>(cluster.clientPort(member), method, fields);
    cluster.advance(500);
    cluster.network.drops = () => false;
    expect(cluster.outcome(call)).toBe(ANONYMOUS);
    expect(cluster.currentLeader.running.machine.members).toHaveLength(3);
  });
});
