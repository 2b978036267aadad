/** Request builders for the workload. */
import { encodeUtf8, prefixRangeEnd } from '@conclave/base';
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '@conclave/wire';

export const Method = {
  RANGE: '/etcdserverpb.KV/Range',
  RANGE_STREAM: '/etcdserverpb.KV/RangeStream',
  PUT: '/etcdserverpb.KV/Put',
  DELETE: '/etcdserverpb.KV/DeleteRange',
  TXN: '/etcdserverpb.KV/Txn',
  COMPACT: '/etcdserverpb.KV/Compact',
  GRANT: '/etcdserverpb.Lease/LeaseGrant',
  REVOKE: '/etcdserverpb.Lease/LeaseRevoke',
  KEEP_ALIVE: '/etcdserverpb.Lease/LeaseKeepAlive',
  TIME_TO_LIVE: '/etcdserverpb.Lease/LeaseTimeToLive',
  WATCH: '/etcdserverpb.Watch/Watch',
  MEMBER_LIST: '/etcdserverpb.Cluster/MemberList',
  MEMBER_ADD: '/etcdserverpb.Cluster/MemberAdd',
  MEMBER_REMOVE: '/etcdserverpb.Cluster/MemberRemove',
  MEMBER_UPDATE: '/etcdserverpb.Cluster/MemberUpdate',
  MEMBER_PROMOTE: '/etcdserverpb.Cluster/MemberPromote',
  MOVE_LEADER: '/etcdserverpb.Maintenance/MoveLeader',
  STATUS: '/etcdserverpb.Maintenance/Status',
  DEFRAGMENT: '/etcdserverpb.Maintenance/Defragment',
  ALARM: '/etcdserverpb.Maintenance/Alarm',
  HASH_KV: '/etcdserverpb.Maintenance/HashKV',
  AUTH_ENABLE: '/etcdserverpb.Auth/AuthEnable',
  AUTH_DISABLE: '/etcdserverpb.Auth/AuthDisable',
  USER_ADD: '/etcdserverpb.Auth/UserAdd',
  USER_DELETE: '/etcdserverpb.Auth/UserDelete',
  USER_GRANT: '/etcdserverpb.Auth/UserGrantRole',
  ROLE_ADD: '/etcdserverpb.Auth/RoleAdd',
  ROLE_GRANT: '/etcdserverpb.Auth/RoleGrantPermission',
  ROLE_REVOKE: '/etcdserverpb.Auth/RoleRevokePermission',
  LOCK: '/v3lockpb.Lock/Lock',
  UNLOCK: '/v3lockpb.Lock/Unlock',
  QUOTA_SET: '/conclave.Quota/Set',
  QUOTA_REMOVE: '/conclave.Quota/Remove',
  UPGRADE_FINALIZE: '/conclave.Upgrade/Finalize',
  UPGRADE_HOLD: '/conclave.Upgrade/Hold',
  V2_DO: '/conclave.V2/Do',
  V2_WAIT: '/conclave.V2/Wait',
} as const;

const NONE = new Uint8Array(0);

export function getRequest(key: string, options: Partial<RangeRequest> = {}): RangeRequest {
  return RangeRequest.create({ key: encodeUtf8(key), ...options });
}

export function listRequest(prefix: string, options: Partial<RangeRequest> = {}): RangeRequest {
  return getRequest(prefix, { rangeEnd: prefixRangeEnd(encodeUtf8(prefix)), ...options });
}

export function putRequest(key: string, value: string, lease = 0n): PutRequest {
  return PutRequest.create({ key: encodeUtf8(key), value: encodeUtf8(value), lease });
}

export function deleteRequest(key: string): DeleteRangeRequest {
  return DeleteRangeRequest.create({ key: encodeUtf8(key), rangeEnd: NONE });
}

export function putOp(key: string, value: string): RequestOp {
  return RequestOp.create({ request: { $case: 'requestPut', requestPut: putRequest(key, value) } });
}

export function getOp(key: string): RequestOp {
  return RequestOp.create({
    request: { $case: 'requestRange', requestRange: getRequest(key) },
  });
}

export function deleteOp(key: string): RequestOp {
  return RequestOp.create({
    request: { $case: 'requestDeleteRange', requestDeleteRange: deleteRequest(key) },
  });
}

/** Puts `value` if the key holds `expected` (null for absent), and reads the key otherwise. */
export function casByValue(key: string, expected: string | null, value: string): TxnRequest {
  const compare =
    expected === null
      ? { target: CompareTarget.VERSION, targetUnion: { $case: 'version', version: 0 } as const }
      : {
          target: CompareTarget.VALUE,
          targetUnion: { $case: 'value', value: encodeUtf8(expected) } as const,
        };
  return TxnRequest.create({
    compare: [Compare.create({ result: CompareResult.EQUAL, key: encodeUtf8(key), ...compare })],
    success: [putOp(key, value)],
    failure: [getOp(key)],
  });
}

/**
 * Puts all values if each key still has its `modRevision`, and reads the keys otherwise. Both
 * branches read `also`.
 */
export function putAllUnchanged(
  puts: readonly { readonly key: string; readonly modRevision: number; readonly value: string }[],
  also: readonly string[],
): TxnRequest {
  return TxnRequest.create({
    compare: puts.map(({ key, modRevision }) =>
      Compare.create({
        result: CompareResult.EQUAL,
        target: CompareTarget.MOD,
        key: encodeUtf8(key),
        targetUnion: { $case: 'modRevision', modRevision },
      }),
    ),
    success: [...also.map(getOp), ...puts.map(({ key, value }) => putOp(key, value))],
    failure: [...also, ...puts.map((put) => put.key)].map(getOp),
  });
}

/** Puts `value` if the key still has `modRevision`, and reads the key otherwise. */
export function casByRevision(key: string, modRevision: number, value: string): TxnRequest {
  const compare = Compare.create({
    result: CompareResult.EQUAL,
    target: CompareTarget.MOD,
    key: encodeUtf8(key),
    targetUnion: { $case: 'modRevision', modRevision },
  });
  return TxnRequest.create({
    compare: [compare],
    success: [putOp(key, value)],
    failure: [getOp(key)],
  });
}
