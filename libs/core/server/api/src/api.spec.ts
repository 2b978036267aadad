import { encodeUtf8 } from '@conclave/base';
import { FEATURE_MIN } from '@conclave/statemachine';
import {
  ClusterVersionSetRequest,
  ConfChangeTransition,
  ConfChangeType,
  DowngradeAction,
  METHODS,
  MemberChange,
  RequestField,
  StatusErrorKind,
  StatusRequest,
  PutRequest,
} from '@conclave/wire';
import { Bench } from './testing/bench.js';
import { CLUSTER_ID, MEMBER_ID } from './testing/fake-replica.js';

const STATUS = '/etcdserverpb.Maintenance/Status';
const ALARM = '/etcdserverpb.Maintenance/Alarm';
const HASH_KV = '/etcdserverpb.Maintenance/HashKV';
const MOVE = '/etcdserverpb.Maintenance/MoveLeader';
const LIST = '/etcdserverpb.Cluster/MemberList';
const ADD = '/etcdserverpb.Cluster/MemberAdd';
const REMOVE = '/etcdserverpb.Cluster/MemberRemove';
const UPDATE = '/etcdserverpb.Cluster/MemberUpdate';
const PROMOTE = '/etcdserverpb.Cluster/MemberPromote';
const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const WATCH = '/etcdserverpb.Watch/Watch';
const b = encodeUtf8;

describe('call admission', () => {
  test.each([
    ['/etcdserverpb.KV/Nope', 'unknown method Nope for service etcdserverpb.KV'],
    ['/no.Such/Method', 'unknown service no.Such'],
    ['nonsense', 'malformed method name: "nonsense"'],
  ])('%s is UNIMPLEMENTED', (method, text) => {
    expect(new Bench().status(method)).toBe(`12 ${text}`);
  });

  test('implements every method except those of the health service', () => {
    const unknown = METHODS.filter(({ path, service }) => {
      if (service === 'grpc.health.v1.Health') return false;
      const { ended } = new Bench().call(path, {});
      return ended?.code === 12 && /^(unknown|malformed)/.test(ended.message);
    });
    expect(unknown.map((method) => method.path)).toEqual([]);
  });

  test('reports features that are not available on this member', () => {
    const bench = new Bench();
    expect(bench.status('/etcdserverpb.Maintenance/Snapshot')).toBe(
      '12 conclave: snapshots are not available on this member',
    );
    expect(bench.status('/etcdserverpb.Auth/Authenticate', { name: 'root' })).toBe(
      '9 etcdserver: authentication is not enabled',
    );
    expect(bench.ok('/etcdserverpb.Auth/AuthStatus')).toMatchObject({
      enabled: false,
      authRevision: 1,
    });
  });

  test('a learner serves Status and serializable ranges only', () => {
    const bench = new Bench();
    bench.replica.isLearner = true;
    const refused = '9 etcdserver: rpc not supported for learner';
    expect(bench.ok(STATUS).isLearner).toBe(true);
    expect(bench.ok(RANGE, { key: b('a'), serializable: true }).count).toBe(0);
    for (const method of [RANGE, PUT, WATCH, LIST, HASH_KV, '/v3lockpb.Lock/Lock']) {
      expect(`${method} ${bench.status(method, { key: b('a') })}`).toBe(`${method} ${refused}`);
    }
  });

  test('fails calls with hasleader immediately while there is no leader', () => {
    const bench = new Bench();
    const metadata = new Map([['hasleader', 'true']]);
    bench.ok(RANGE, { key: b('a') }, metadata);
    bench.replica.lead(0n);
    const refused = '14 etcdserver: no leader';
    expect(bench.status(RANGE, { key: b('a'), serializable: true }, metadata)).toBe(refused);
    expect(bench.status(WATCH, {}, metadata)).toBe(refused);
    expect(bench.status(RANGE, { key: b('a'), serializable: true })).toBe('0 ');
  });

  test('ends a stream with hasleader after three election timeouts without a leader', () => {
    const bench = new Bench();
    const call = bench.open(WATCH, new Map([['hasleader', 'true']]));
    const other = bench.open(WATCH);
    bench.replica.lead(0n);
    bench.replica.advance(2_900);
    bench.replica.lead(MEMBER_ID);
    bench.replica.lead(0n);
    bench.replica.advance(2_900);
    expect(call.ended).toBeNull();
    bench.replica.advance(200);
    expect(call.ended).toEqual({ code: 14, message: 'etcdserver: no leader' });
    expect(other.ended).toBeNull();
  });

  test('rejects a client-api-version that is not UTF-8', () => {
    const bench = new Bench();
    const version = (text: string): string =>
      bench.status(STATUS, {}, new Map([['client-api-version', text]]));
    expect(version('3.5')).toBe('0 ');
    expect(version('\xff\xfe')).toBe('3 etcdserver: invalid client api version');
  });

  test('does not start a call whose deadline has passed', () => {
    const bench = new Bench();
    const call = bench.open(PUT, new Map(), 0);
    bench.send(call, PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1) })));
    expect(call.ended).toEqual({ code: 4, message: 'context deadline exceeded' });
    expect(bench.replica.proposals).toEqual([]);
  });

  test('ends a call without a request with EOF', () => {
    const call = new Bench().open(STATUS);
    call.events?.halfClosed();
    expect(call.ended).toEqual({ code: 2, message: 'EOF' });
  });

  test.each([
    ['deadline', '4 context deadline exceeded'],
    ['timeout', '14 etcdserver: request timed out'],
    [
      'timeout-leader-failed',
      '14 etcdserver: request timed out, possibly due to previous leader failure',
    ],
    [
      'timeout-connection-lost',
      '14 etcdserver: request timed out, possibly due to connection lost',
    ],
    ['too-many-requests', '2 etcdserver: too many requests'],
    ['request-too-large', '3 etcdserver: request is too large'],
    ['leader-changed', '14 etcdserver: leader changed'],
    ['stopped', '14 etcdserver: server stopped'],
  ] as const)('maps the proposal failure "%s" to the etcd error', (code, expected) => {
    const bench = new Bench();
    bench.replica.failure = code;
    expect(bench.status(PUT, { key: b('a') })).toBe(expected);
  });
});

describe('Maintenance', () => {
  function decideVersion(bench: Bench): void {
    const ver = ClusterVersionSetRequest.encode({ ver: '3.7.0' });
    bench.replica.applyNow(RequestField.CLUSTER_VERSION_SET, ver);
  }

  test('Status reports the state of this member', () => {
    const bench = new Bench();
    expect(bench.ok(STATUS).storageVersion).toBe('');
    decideVersion(bench);
    bench.size.total = 5_000;
    bench.size.inUse = 4_000;
    expect(bench.ok(STATUS)).toEqual({
      header: { clusterId: CLUSTER_ID, memberId: MEMBER_ID, revision: 1, raftTerm: 2 },
      version: '3.7.1',
      dbSize: 5_000,
      leader: MEMBER_ID,
      raftIndex: 3,
      raftTerm: 2,
      raftAppliedIndex: 3,
      errors: [],
      errorDetails: [],
      dbSizeInUse: 4_000,
      isLearner: false,
      storageVersion: '3.7.0',
      dbSizeQuota: 2_147_483_648,
      downgradeInfo: { enabled: false, targetVersion: '' },
    });
  });

  test('Status reports a missing leader and each alarm, with a trailing space as in etcd', () => {
    const bench = new Bench();
    bench.ok(ALARM, { action: 1, memberID: 123n, alarm: 1 });
    bench.ok(ALARM, { action: 1, memberID: 5n, alarm: 2 });
    bench.replica.lead(0n);
    expect(bench.ok(STATUS)).toMatchObject({
      leader: 0n,
      errors: ['etcdserver: no leader', 'memberID:5 alarm:CORRUPT ', 'memberID:123 alarm:NOSPACE '],
    });
  });

  test('Status has the texts that released programs match on, and details only on request', () => {
    const bench = new Bench();
    const fork = {
      peerId: 0xabn,
      peerCommit: 0,
      removal: 'removed',
      hasOtherStart: false,
    } as const;
    bench.replica.timeline = { ...bench.replica.timeline, forks: [fork] };
    bench.replica.isDiskStalled = true;
    bench.replica.lead(0n);
    const errors = [
      'etcdserver: no leader',
      'conclave: the disk has stalled',
      expect.stringMatching(/^conclave: the history has forked from that of member ab\b/),
    ];
    expect(bench.ok(STATUS)).toMatchObject({ errors, errorDetails: [] });
    expect(bench.ok(STATUS, { withErrorDetails: true })).toMatchObject({
      errors,
      errorDetails: [
        { index: 1, kind: StatusErrorKind.DISK_STALLED },
        { index: 2, kind: StatusErrorKind.FORKED, peerID: 0xabn },
      ],
    });
  });

  test('alarms reject writes with their own codes until they are deactivated', () => {
    const bench = new Bench();
    const nospace = { memberID: 1n, alarm: 1 };
    expect(bench.ok(ALARM, { action: 1, ...nospace }).alarms).toEqual([nospace]);
    expect(bench.status(PUT, { key: b('a') })).toBe('8 etcdserver: mvcc: database space exceeded');
    expect(bench.ok(ALARM, {}).alarms).toEqual([nospace]);
    expect(bench.ok(ALARM, { action: 2, ...nospace }).alarms).toEqual([nospace]);
    expect(bench.ok(ALARM, { action: 2, ...nospace }).alarms).toEqual([]);
    expect(bench.ok(ALARM, { action: 7, ...nospace }).alarms).toEqual([]);
    bench.ok(ALARM, { action: 1, memberID: 1n, alarm: 2 });
    expect(bench.status(PUT, { key: b('a') })).toBe('15 etcdserver: corrupt cluster');
    expect(bench.ok(RANGE, { key: b('a') }).count).toBe(0);
  });

  test('HashKV handles current, explicit, future, compacted and negative revisions', () => {
    const bench = new Bench();
    for (const key of ['a', 'b', 'c']) bench.ok(PUT, { key: b(key) });
    const now = bench.ok(HASH_KV);
    expect(now).toMatchObject({ compactRevision: -1, hashRevision: 4, header: { revision: 4 } });
    expect(bench.ok(HASH_KV, { revision: 4 }).hash).toBe(now.hash);
    expect(bench.ok(HASH_KV, { revision: -1 }).hash).toBe(1_084_519_789);
    expect(bench.status(HASH_KV, { revision: 9 })).toBe(
      '11 etcdserver: mvcc: required revision is a future revision',
    );
    bench.ok('/etcdserverpb.KV/Compact', { revision: 3 });
    expect(bench.status(HASH_KV, { revision: 2 })).toBe(
      '11 etcdserver: mvcc: required revision has been compacted',
    );
  });

  test('Defragment and MoveLeader respond without a header', () => {
    const bench = new Bench();
    bench.replica.addMember(20n, 'two');
    expect(bench.ok('/etcdserverpb.Maintenance/Defragment').header).toBeNull();
    expect(bench.ok(MOVE, { targetID: 20n }).header).toBeNull();
    expect(bench.replica.transfers).toEqual([20n]);
  });

  test('Downgrade validates the format, target and action, and cancelling always succeeds', () => {
    const bench = new Bench();
    const downgrade = (action: number, version = ''): string =>
      bench.status('/etcdserverpb.Maintenance/Downgrade', { action, version });
    const { VALIDATE, ENABLE, CANCEL } = DowngradeAction;
    const missing = '9 etcdserver: cluster version not found during downgrade';
    expect(downgrade(VALIDATE, '3.5')).toBe(missing);
    decideVersion(bench);
    for (const version of ['', '3', 'v3.5', '3.5.0.1', '3.x']) {
      expect(downgrade(ENABLE, version)).toBe(
        '3 etcdserver: wrong downgrade target version format',
      );
    }
    for (const version of ['3.5', '3.5.0', '3.4', '3.7', '3.60', '9.9.9']) {
      expect(downgrade(VALIDATE, version)).toBe('3 etcdserver: invalid downgrade target version');
      expect(downgrade(ENABLE, version)).toBe('3 etcdserver: invalid downgrade target version');
    }
    expect(downgrade(VALIDATE, '3.6')).toMatch(
      /^3 .*not supported; run conclavectl upgrade status/,
    );
    expect(downgrade(ENABLE, '3.6.0')).toBe(downgrade(VALIDATE, '3.6'));
    expect(downgrade(7, '3.5')).toBe('2 etcdserver: unknown method');
    const cancelled = bench.ok('/etcdserverpb.Maintenance/Downgrade', { action: CANCEL });
    expect(cancelled.version).toBe('3.7');
  });

  test('MoveLeader rejects an unknown target, a learner and a follower, and reports a timeout', () => {
    const bench = new Bench();
    bench.replica.addMember(20n, 'two', true);
    const bad = '9 etcdserver: bad leader transferee';
    expect(bench.status(MOVE, { targetID: 99n })).toBe(bad);
    expect(bench.status(MOVE, { targetID: 20n })).toBe(bad);
    bench.replica.failure = 'transfer-timeout';
    expect(bench.status(MOVE, { targetID: MEMBER_ID })).toBe(
      '2 etcdserver: request timed out, leader transfer took too long',
    );
    bench.replica.lead(20n);
    expect(bench.status(MOVE, { targetID: 99n })).toBe('9 etcdserver: not leader');
  });
});

describe('Cluster', () => {
  const HEALTHY = 5_000;

  function trio(): Bench {
    const bench = new Bench();
    for (const id of [20n, 30n]) {
      bench.replica.addMember(id, `n${id}`);
      bench.replica.connectedMs.set(id, HEALTHY);
    }
    bench.replica.raiseFeature(FEATURE_MIN);
    return bench;
  }

  test('MemberList is serializable by default, and its header has no revision', () => {
    const bench = new Bench();
    bench.ok(PUT, { key: b('a') });
    const response = bench.ok(LIST);
    expect(response.header).toMatchObject({ memberId: MEMBER_ID, revision: 0 });
    expect(response.members).toEqual([
      {
        ID: 10n,
        name: 'one',
        peerURLs: ['http://m10:2380'],
        clientURLs: ['http://c10:2379'],
        isLearner: false,
      },
    ]);
    bench.replica.failure = 'timeout';
    bench.ok(LIST);
    expect(bench.status(LIST, { linearizable: true })).toBe('14 etcdserver: request timed out');
  });

  test('MemberAdd returns the new member and all members', () => {
    const response = new Bench().ok(ADD, { peerURLs: ['http://b:2', 'http://a:1'] });
    expect(response.member).toEqual({
      ID: 100n,
      name: '',
      peerURLs: ['http://a:1', 'http://b:2'],
      clientURLs: [],
      isLearner: false,
    });
    expect(response.members.map((m: { ID: bigint }) => m.ID)).toEqual([10n, 100n]);
    expect(response.header.revision).toBe(0);
  });

  test.each([
    [[]],
    [['']],
    [['m:1']],
    [['ftp://m:1']],
    [['http://m']],
    [['http://m:1/path']],
    [['http://m:x']],
    [['http://m:99999']],
    [['file:///etc/passwd']],
    [['http://ok:1', 'http://bad']],
    [['http://a b:1']],
  ])('rejects the peer URLs %j', (peerURLs) => {
    const invalid = '3 etcdserver: given member URLs are invalid';
    expect(new Bench().status(ADD, { peerURLs })).toBe(invalid);
    expect(new Bench().status(UPDATE, { ID: 10n, peerURLs })).toBe(invalid);
  });

  test.each([
    [['http://[::1]:2380']],
    [['unix://localhost:m10']],
    [['https://m.example.org:1']],
    [['  http://m:1 ']],
  ])('accepts the peer URLs %j', (peerURLs) => {
    expect(new Bench().ok(ADD, { peerURLs }).member.peerURLs).toHaveLength(1);
  });

  test('MemberAdd rejects a duplicate URL, an unstarted cluster and too many learners', () => {
    const bench = new Bench();
    expect(bench.status(ADD, { peerURLs: ['http://m10:2380'] })).toBe(
      '9 etcdserver: Peer URLs already exists',
    );
    bench.ok(ADD, { peerURLs: ['http://l:1'], isLearner: true });
    bench.replica.connectedMs.set(100n, HEALTHY);
    expect(bench.status(ADD, { peerURLs: ['http://k:1'], isLearner: true })).toMatch(
      /unhealthy cluster|too many learner/,
    );
    const young = new Bench();
    young.ok(ADD, { peerURLs: ['http://b:1'] });
    expect(young.status(ADD, { peerURLs: ['http://c:1'] })).toBe(
      '2 etcdserver: re-configuration failed due to not enough started members',
    );
  });

  test('checks the learner limit of the proposer when the change is applied', () => {
    const bench = trio();
    bench.ok(ADD, { peerURLs: ['http://l:1'], isLearner: true });
    expect(bench.status(ADD, { peerURLs: ['http://k:1'], isLearner: true })).toBe(
      '9 etcdserver: too many learner members in cluster',
    );
  });

  test('MemberAdd ignores a stopped learner in a cluster with one voter', () => {
    const bench = new Bench();
    bench.ok(ADD, { peerURLs: ['http://l:1'], isLearner: true });
    expect(bench.ok(ADD, { peerURLs: ['http://v:1'] }).members).toHaveLength(3);
  });

  test('MemberAdd requires a quorum of the new size to be connected for five seconds', () => {
    const bench = trio();
    bench.replica.connectedMs.set(30n, HEALTHY - 1);
    expect(bench.status(ADD, { peerURLs: ['http://d:1'] })).toBe(
      '14 etcdserver: unhealthy cluster',
    );
    bench.replica.connectedMs.set(30n, HEALTHY);
    bench.ok(ADD, { peerURLs: ['http://d:1'] });
  });

  test('MemberRemove protects the last member and the quorum, and allows removing a stopped member', () => {
    expect(new Bench().status(REMOVE, { ID: 10n })).toBe(
      '2 etcdserver: re-configuration failed due to not enough started members',
    );
    const bench = trio();
    expect(bench.status(REMOVE, { ID: 99n })).toBe('5 etcdserver: member not found');
    expect(bench.status(REMOVE, { ID: 0n })).toBe('5 etcdserver: member not found');
    bench.replica.connectedMs.delete(30n);
    expect(bench.status(REMOVE, { ID: 20n })).toBe('14 etcdserver: unhealthy cluster');
    expect(bench.ok(REMOVE, { ID: 30n }).members).toHaveLength(2);
    expect(bench.status(REMOVE, { ID: 30n })).toBe('5 etcdserver: member not found');
  });

  test('MemberRemove uses joint consensus', () => {
    const changes = (bench: Bench): unknown[] => {
      const seen: unknown[] = [];
      const { replica } = bench;
      const propose = replica.proposeConfChange.bind(replica);
      replica.proposeConfChange = (change, ...rest) => {
        const { leaving } = MemberChange.decode(change.context);
        seen.push([change.transition, change.changes, leaving]);
        return propose(change, ...rest);
      };
      return seen;
    };
    const present = trio();
    const joint = changes(present);
    expect(present.ok(REMOVE, { ID: 30n }).members).toHaveLength(2);
    const demotion = [{ type: ConfChangeType.ADD_LEARNER, id: 30n }];
    expect(joint).toEqual([[ConfChangeTransition.JOINT_AUTO_LEAVE, demotion, true]]);
  });

  test('MemberRemove transfers leadership before removing the leader of two voters', () => {
    const bench = new Bench({ strictReconfigCheck: false });
    bench.replica.addMember(20n, 'b');
    bench.replica.raiseFeature(FEATURE_MIN);
    bench.ok(REMOVE, { ID: 10n });
    expect(bench.replica.transfers).toEqual([20n]);
    const three = trio();
    three.replica.connectedMs.set(20n, HEALTHY).set(30n, HEALTHY);
    three.ok(REMOVE, { ID: 10n });
    expect(three.replica.transfers).toEqual([]);
  });

  test('MemberRemove of this member succeeds if only a peer reports the removal', () => {
    const bench = trio();
    bench.replica.connectedMs.set(20n, HEALTHY).set(30n, HEALTHY);
    bench.replica.proposeConfChange = () => () => undefined;
    const [own, other] = [bench.call(REMOVE, { ID: 10n }), bench.call(REMOVE, { ID: 20n })];
    expect(own.ended).toBeNull();
    bench.api.removed();
    expect([own.ended?.code, other.ended]).toEqual([0, null]);
  });

  test('MemberRemove keeps the leader of two voters if the transfer fails', () => {
    const bench = new Bench({ strictReconfigCheck: false });
    bench.replica.addMember(20n, 'b');
    bench.replica.failure = 'transfer-timeout';
    expect(bench.status(REMOVE, { ID: 10n })).toMatch(/leader transfer/);
    expect(bench.replica.machine.members).toHaveLength(2);
  });

  test('does not remove the last voter even without the strict reconfiguration check', () => {
    expect(new Bench({ strictReconfigCheck: false }).status(REMOVE, { ID: 10n })).toBe(
      '2 etcdserver: re-configuration failed due to not enough started members',
    );
  });

  test('MemberPromote promotes only a learner that is in sync', () => {
    const bench = trio();
    bench.replica.addMember(40n, 'l', true);
    bench.replica.matches = new Map([
      [10n, 100],
      [20n, 100],
      [40n, 89],
    ]);
    expect(bench.status(PROMOTE, { ID: 99n })).toBe('5 etcdserver: member not found');
    expect(bench.status(PROMOTE, { ID: 40n })).toBe(
      '9 etcdserver: can only promote a learner member which is in sync with leader',
    );
    expect(bench.status(PROMOTE, { ID: 20n })).toBe(
      '9 etcdserver: can only promote a learner member',
    );
    bench.replica.matches.set(40n, 90);
    expect(bench.ok(PROMOTE, { ID: 40n }).members[3].isLearner).toBe(false);
  });

  test('MemberUpdate changes only the peer URLs', () => {
    const bench = trio();
    bench.replica.addMember(40n, 'l', true);
    const response = bench.ok(UPDATE, { ID: 40n, peerURLs: ['http://new:1'] });
    expect(response.members[3]).toMatchObject({
      peerURLs: ['http://new:1'],
      isLearner: true,
      name: 'l',
    });
    expect(bench.status(UPDATE, { ID: 40n, peerURLs: ['http://m10:2380'] })).toBe(
      '9 etcdserver: Peer URLs already exists',
    );
    expect(bench.status(UPDATE, { ID: 99n, peerURLs: ['http://z:1'] })).toBe(
      '5 etcdserver: member not found',
    );
  });
});

test('rejects a malformed StatusRequest', () => {
  const bench = new Bench();
  expect(bench.raw(STATUS, new Uint8Array([0x07])).ended?.code).toBe(13);
  expect(StatusRequest.encode(StatusRequest.create())).toHaveLength(0);
});
