/**
 * Calls every RPC as every kind of user, with authentication disabled and enabled, and with and
 * without the NOSPACE alarm. A permitted call has the same result as without authentication, and a
 * denied call has no effect.
 */
import { EMPTY_BYTES, EMPTY_METADATA, type Metadata, encodeUtf8 } from '@conclave/base';
import { v2StoreOf } from '@conclave/v2-service';
import {
  AlarmAction,
  AlarmType,
  Compare,
  METHOD_ROWS,
  type MethodRow,
  Permission,
  PutRequest,
  WatchCreateRequest,
  WatchResponse,
} from '@conclave/wire';
import { requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const a = encodeUtf8('a1');
const LEASE = 7n;
const leader = { name: encodeUtf8('a'), key: a, rev: 2, lease: LEASE };
const requestPut = PutRequest.create({ key: a });

/** One request per method, on keys that ann may access and eve may not. */
const REQUESTS: Readonly<Record<string, object>> = {
  '/etcdserverpb.KV/Range': { key: a },
  '/etcdserverpb.KV/RangeStream': { key: a },
  '/etcdserverpb.KV/Put': { key: a },
  '/etcdserverpb.KV/DeleteRange': { key: a },
  '/etcdserverpb.KV/Txn': {
    compare: [Compare.create({ key: a })],
    success: [{ request: { $case: 'requestPut', requestPut } }],
  },
  '/etcdserverpb.KV/Compact': { revision: 2 },
  '/etcdserverpb.Watch/Watch': {
    requestUnion: { $case: 'createRequest', createRequest: WatchCreateRequest.create({ key: a }) },
  },
  '/etcdserverpb.Lease/LeaseGrant': { ID: 8n, TTL: 60 },
  '/etcdserverpb.Lease/LeaseRevoke': { ID: LEASE },
  '/etcdserverpb.Lease/LeaseKeepAlive': { ID: LEASE },
  '/etcdserverpb.Lease/LeaseTimeToLive': { ID: LEASE, keys: true },
  '/etcdserverpb.Lease/LeaseLeases': {},
  '/etcdserverpb.Cluster/MemberAdd': { peerURLs: ['http://new:2380'] },
  '/etcdserverpb.Cluster/MemberRemove': { ID: 5n },
  '/etcdserverpb.Cluster/MemberUpdate': { ID: 10n, peerURLs: ['http://new:2380'] },
  '/etcdserverpb.Cluster/MemberList': {},
  '/etcdserverpb.Cluster/MemberPromote': { ID: 5n },
  '/etcdserverpb.Maintenance/Alarm': {
    action: AlarmAction.ACTIVATE,
    memberID: 10n,
    alarm: AlarmType.NOSPACE,
  },
  '/etcdserverpb.Maintenance/Status': {},
  '/etcdserverpb.Maintenance/Defragment': {},
  '/etcdserverpb.Maintenance/Hash': {},
  '/etcdserverpb.Maintenance/HashKV': {},
  '/etcdserverpb.Maintenance/Snapshot': {},
  '/etcdserverpb.Maintenance/MoveLeader': { targetID: 10n },
  '/etcdserverpb.Maintenance/Downgrade': { action: 0, version: '3.5' },
  '/etcdserverpb.Auth/AuthEnable': {},
  '/etcdserverpb.Auth/AuthDisable': {},
  '/etcdserverpb.Auth/AuthStatus': {},
  '/etcdserverpb.Auth/Authenticate': { name: 'ann', password: 'wrong' },
  '/etcdserverpb.Auth/UserAdd': { name: 'bob', password: 'x' },
  '/etcdserverpb.Auth/UserGet': { name: 'ann' },
  '/etcdserverpb.Auth/UserList': {},
  '/etcdserverpb.Auth/UserDelete': { name: 'ann' },
  '/etcdserverpb.Auth/UserChangePassword': { name: 'ann', password: 'x' },
  '/etcdserverpb.Auth/UserGrantRole': { user: 'eve', role: 'root' },
  '/etcdserverpb.Auth/UserRevokeRole': { name: 'ann', role: 'a' },
  '/etcdserverpb.Auth/RoleAdd': { name: 'new' },
  '/etcdserverpb.Auth/RoleGet': { role: 'a' },
  '/etcdserverpb.Auth/RoleList': {},
  '/etcdserverpb.Auth/RoleDelete': { role: 'a' },
  '/etcdserverpb.Auth/RoleGrantPermission': {
    name: 'a',
    perm: Permission.create({ key: a }),
  },
  '/etcdserverpb.Auth/RoleRevokePermission': {
    role: 'a',
    key: encodeUtf8('a'),
    rangeEnd: encodeUtf8('b'),
  },
  '/v3lockpb.Lock/Lock': { name: encodeUtf8('a'), lease: LEASE },
  '/v3lockpb.Lock/Unlock': { key: a },
  '/v3electionpb.Election/Campaign': { name: encodeUtf8('a'), lease: LEASE },
  '/v3electionpb.Election/Proclaim': { leader },
  '/v3electionpb.Election/Leader': { name: encodeUtf8('a') },
  '/v3electionpb.Election/Observe': { name: encodeUtf8('a') },
  '/v3electionpb.Election/Resign': { leader },
  '/conclave.Import/Step': { id: 'x' },
  '/conclave.Import/State': {},
  '/conclave.Quota/Set': { prefix: a, maxKeys: 1 },
  '/conclave.Quota/Remove': { prefix: a },
  '/conclave.Quota/List': {},
  '/conclave.Upgrade/Finalize': {},
  '/conclave.Upgrade/Hold': {},
  '/conclave.Insight/Tree': { prefix: a },
  '/conclave.Insight/Authors': { key: a, revisions: [2] },
  '/conclave.Insight/Changes': { prefix: a },
  '/conclave.Insight/Moments': {},
  '/conclave.Insight/Report': {},
  '/conclave.Insight/Top': {},
  '/conclave.Insight/Slow': {},
  '/conclave.Insight/Events': {},
  '/conclave.Insight/Gateways': {},
  '/conclave.Insight/Backups': {},
  '/conclave.Insight/TakeBackup': {},
  '/conclave.Insight/CheckBackup': { name: 'x' },
  '/conclave.Insight/ReadBackup': { name: 'x' },
  '/conclave.Insight/ArchiveRanges': {},
  '/conclave.Insight/ReadArchive': {},
  '/conclave.Insight/Leases': {},
  '/conclave.Insight/Locks': {},
  '/conclave.Insight/MoveLeader': { targetID: 10n },
  '/conclave.V2/Do': { method: 'DELETE', path: '/a' },
  '/conclave.V2/Wait': { path: '/a' },
  '/conclave.V2/Stats': { name: 'self' },
  '/conclave.Changes/Since': {},
  '/conclave.Session/Open': {},
  '/conclave.Session/Close': {},
  '/conclave.Tokens/Renew': {},
  '/conclave.Tokens/Fetch': {},
};

/** The client endpoints implement the health service. */
const ROWS = METHOD_ROWS.filter(({ service }) => service !== 'grpc.health.v1.Health');

const INVALID_TOKEN: Metadata = new Map([['token', 'AbCdEfGhIjKlMnOp.3']]);

type CallerKind = 'anonymous' | 'invalid token' | 'eve' | 'ann' | 'root';

/** Returns the expected error, or null if the result is the same as without authentication. */
function expectedError({ permission }: MethodRow, caller: CallerKind): string | null {
  if (permission === 'open' || permission === 'internal' || caller === 'root') return null;
  if (permission === 'optional' && caller !== 'invalid token') return null;
  if (caller === 'anonymous') return 'etcdserver: user name is empty';
  if (caller === 'invalid token') return 'etcdserver: invalid auth token';
  if (permission === 'user') return null;
  const isAllowed = caller === 'ann' && (permission === 'keys' || permission === 'self-or-admin');
  return isAllowed ? null : 'etcdserver: permission denied';
}

function metadataOf(bench: SecuredBench, caller: CallerKind): Metadata {
  if (caller === 'anonymous') return EMPTY_METADATA;
  if (caller === 'invalid token') return INVALID_TOKEN;
  return bench.loginAs(caller);
}

/** Returns the outcome of a call as text. A stream that has not ended is `open`. */
function outcome(bench: SecuredBench, path: string, metadata: Metadata): string {
  const call = bench.raw(path, requestBytes(path, REQUESTS[path] as object), metadata);
  bench.replica.advance(100);
  if (path.endsWith('/Watch')) {
    const [created] = call.decoded(WatchResponse);
    return created?.cancelReason ?? 'nothing';
  }
  return call.ended === null ? 'open' : call.ended.message;
}

function benchWith(isOn: boolean, alarm: boolean): SecuredBench {
  const bench = new SecuredBench();
  bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: LEASE, TTL: 60 });
  bench.ok('/etcdserverpb.KV/Put', { key: a, lease: LEASE });
  if (alarm) {
    const raise = REQUESTS['/etcdserverpb.Maintenance/Alarm'] as object;
    bench.ok('/etcdserverpb.Maintenance/Alarm', raise);
  }
  return isOn ? bench.enable() : bench;
}

test('covers every RPC, so that none is left unprotected (CVE-2026-33413)', () => {
  expect(Object.keys(REQUESTS).sort()).toEqual(ROWS.map(({ path }) => path).sort());
});

describe.each([
  ['without alarm', false],
  ['with alarm NOSPACE (etcd issue 22386)', true],
])('%s', (_name, alarm) => {
  test.each(ROWS.map((row) => [row.path, row] as const))('%s', (path, row) => {
    const open = outcome(benchWith(false, alarm), path, EMPTY_METADATA);
    // Tokens are ignored while authentication is disabled.
    expect(outcome(benchWith(false, alarm), path, INVALID_TOKEN)).toBe(open);
    // A rejected call has no effect, so the rejected callers can share a server.
    let unchanged: SecuredBench | undefined;
    for (const caller of ['anonymous', 'invalid token', 'eve', 'ann', 'root'] as const) {
      const expected = expectedError(row, caller);
      const bench =
        expected === null ? benchWith(true, alarm) : (unchanged ??= benchWith(true, alarm));
      const metadata = metadataOf(bench, caller);
      const { revision } = bench.replica.machine.auth;
      const before = bench.replica.machine.store.revision;
      const v2Before = v2StoreOf(bench.replica.machine).counts.deleteFail;
      const actual = outcome(bench, path, metadata);
      if (expected === null) {
        if (path !== '/etcdserverpb.Auth/Authenticate')
          expect([caller, actual]).toEqual([caller, open]);
        continue;
      }
      // The alarm is checked before permissions. The call has no effect either way.
      const isOverQuota = open === 'etcdserver: mvcc: database space exceeded' && caller === 'eve';
      expect([caller, actual]).toEqual([
        caller,
        expect.stringContaining(isOverQuota ? open : expected),
      ]);
      expect(bench.replica.machine.auth.revision).toBe(revision);
      expect(bench.replica.machine.auth.enabled).toBe(true);
      expect(bench.replica.machine.store.revision).toBe(before);
      expect(v2StoreOf(bench.replica.machine).counts.deleteFail).toBe(v2Before);
    }
  });
});

test('rejects an anonymous caller regardless of the request body', () => {
  const bench = benchWith(true, false);
  const call = bench.raw('/etcdserverpb.Maintenance/Hash', EMPTY_BYTES);
  expect(call.ended).toEqual({ code: 3, message: 'etcdserver: user name is empty' });
});
