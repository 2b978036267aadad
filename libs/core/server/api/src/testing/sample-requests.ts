/** A valid request for every RPC, on keys in [`a`, `b`). A new method needs no entry here. */
import { encodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmType,
  Compare,
  METHODS_BY_PATH,
  Permission,
  PutRequest,
  WatchCreateRequest,
} from '@conclave/wire';

export const KEY = encodeUtf8('a1');
/** `KEY` must be attached to this lease. */
export const LEASE = 7n;
const leader = { name: encodeUtf8('a'), key: KEY, rev: 2, lease: LEASE };
const requestPut = PutRequest.create({ key: KEY });

/** The fields that a request needs, apart from its key. */
const FIELDS: Readonly<Record<string, object>> = {
  '/etcdserverpb.KV/Txn': {
    compare: [Compare.create({ key: KEY })],
    success: [{ request: { $case: 'requestPut', requestPut } }],
  },
  '/etcdserverpb.KV/Compact': { revision: 2 },
  '/etcdserverpb.Watch/Watch': {
    requestUnion: {
      $case: 'createRequest',
      createRequest: WatchCreateRequest.create({ key: KEY }),
    },
  },
  '/etcdserverpb.Lease/LeaseGrant': { ID: 8n, TTL: 60 },
  '/etcdserverpb.Lease/LeaseRevoke': { ID: LEASE },
  '/etcdserverpb.Lease/LeaseKeepAlive': { ID: LEASE },
  '/etcdserverpb.Lease/LeaseTimeToLive': { ID: LEASE, keys: true },
  '/etcdserverpb.Cluster/MemberAdd': { peerURLs: ['http://new:2380'] },
  '/etcdserverpb.Cluster/MemberRemove': { ID: 5n },
  '/etcdserverpb.Cluster/MemberUpdate': { ID: 10n, peerURLs: ['http://new:2380'] },
  '/etcdserverpb.Cluster/MemberPromote': { ID: 5n },
  '/etcdserverpb.Maintenance/Alarm': {
    action: AlarmAction.ACTIVATE,
    memberID: 10n,
    alarm: AlarmType.NOSPACE,
  },
  '/etcdserverpb.Maintenance/MoveLeader': { targetID: 10n },
  '/etcdserverpb.Maintenance/Downgrade': { action: 0, version: '3.5' },
  '/etcdserverpb.Auth/Authenticate': { name: 'ann', password: 'wrong' },
  '/etcdserverpb.Auth/UserAdd': { name: 'bob', password: 'x' },
  '/etcdserverpb.Auth/UserGet': { name: 'ann' },
  '/etcdserverpb.Auth/UserDelete': { name: 'ann' },
  '/etcdserverpb.Auth/UserChangePassword': { name: 'ann', password: 'x' },
  '/etcdserverpb.Auth/UserGrantRole': { user: 'eve', role: 'root' },
  '/etcdserverpb.Auth/UserRevokeRole': { name: 'ann', role: 'a' },
  '/etcdserverpb.Auth/RoleAdd': { name: 'new' },
  '/etcdserverpb.Auth/RoleGet': { role: 'a' },
  '/etcdserverpb.Auth/RoleDelete': { role: 'a' },
  '/etcdserverpb.Auth/RoleGrantPermission': {
    name: 'a',
    perm: Permission.create({ key: KEY }),
  },
  '/etcdserverpb.Auth/RoleRevokePermission': {
    role: 'a',
    key: encodeUtf8('a'),
    rangeEnd: encodeUtf8('b'),
  },
  '/v3lockpb.Lock/Lock': { name: encodeUtf8('a'), lease: LEASE },
  '/v3electionpb.Election/Campaign': { name: encodeUtf8('a'), lease: LEASE },
  '/v3electionpb.Election/Proclaim': { leader },
  '/v3electionpb.Election/Leader': { name: encodeUtf8('a') },
  '/v3electionpb.Election/Observe': { name: encodeUtf8('a') },
  '/v3electionpb.Election/Resign': { leader },
  '/conclave.Import/Step': { id: 'x' },
  '/conclave.Quota/Set': { maxKeys: 1 },
  '/conclave.Insight/Authors': { revisions: [2] },
  '/conclave.Insight/CheckBackup': { name: 'x' },
  '/conclave.Insight/ReadBackup': { name: 'x' },
  '/conclave.Insight/MoveLeader': { targetID: 10n },
  '/conclave.V2/Do': { method: 'DELETE', path: '/a' },
  '/conclave.V2/Wait': { path: '/a' },
  '/conclave.V2/Stats': { name: 'self' },
};

export function sampleRequest(path: string): object {
  const empty = METHODS_BY_PATH.get(path)?.request.create({}) as object;
  const keys = Object.entries(empty).filter(
    ([name, value]) => value instanceof Uint8Array && (name === 'key' || name === 'prefix'),
  );
  return { ...empty, ...Object.fromEntries(keys.map(([name]) => [name, KEY])), ...FIELDS[path] };
}
