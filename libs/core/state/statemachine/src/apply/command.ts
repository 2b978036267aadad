/**
 * Decodes the InternalRaftRequest fields that the state machine applies.
 *
 * An unrecognized field becomes the `unknown` command. An invalid body throws `DecodeError`, which
 * stops the process, because the proposer had already decoded it successfully.
 */
import type { AuthChange } from '@conclave/auth';
import type { WriteRequest } from '@conclave/mvcc';
import {
  AlarmRequest,
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  CompactionRequest,
  DeleteRangeRequest,
  FeatureSet,
  ImportRequest,
  InternalAuthenticateRequest,
  LeaseCheckpointRequest,
  LeaseExpire,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  MemberUpdate,
  PutRequest,
  QuotaRemoveRequest,
  QuotaSetRequest,
  RecoveryStart,
  RequestField,
  type RequestOp,
  Revocations,
  SessionClose,
  SessionOpen,
  TimelineStart,
  TxnRequest,
  V2Request,
} from '@conclave/wire';
import { decodeAuthChange } from './auth-command.js';

export interface AuthCommand {
  readonly type: 'auth';
  readonly change: AuthChange;
}

export type Command =
  | { readonly type: 'write'; readonly write: WriteRequest; readonly puts: boolean }
  | { readonly type: 'compaction'; readonly request: CompactionRequest }
  | { readonly type: 'lease-grant'; readonly request: LeaseGrantRequest }
  | { readonly type: 'lease-revoke'; readonly request: LeaseRevokeRequest }
  | { readonly type: 'lease-expire'; readonly request: LeaseExpire }
  | { readonly type: 'lease-checkpoint'; readonly request: LeaseCheckpointRequest }
  | { readonly type: 'alarm'; readonly request: AlarmRequest }
  | { readonly type: 'cluster-version'; readonly request: ClusterVersionSetRequest }
  | { readonly type: 'publish'; readonly request: ClusterMemberAttrSetRequest }
  | { readonly type: 'member-update'; readonly request: MemberUpdate }
  | { readonly type: 'session-open'; readonly request: SessionOpen }
  | { readonly type: 'session-close'; readonly request: SessionClose }
  | { readonly type: 'feature'; readonly request: FeatureSet }
  | { readonly type: 'import'; readonly request: ImportRequest }
  | { readonly type: 'quota-set'; readonly request: QuotaSetRequest }
  | { readonly type: 'quota-remove'; readonly request: QuotaRemoveRequest }
  | { readonly type: 'timeline-start'; readonly request: TimelineStart }
  | { readonly type: 'recovery-start'; readonly request: RecoveryStart }
  | { readonly type: 'gap-cross' }
  | { readonly type: 'revoke-certificates'; readonly request: Revocations }
  | AuthCommand
  | { readonly type: 'v2'; readonly request: V2Request }
  | { readonly type: 'authenticate'; readonly request: InternalAuthenticateRequest }
  | { readonly type: 'unknown' };

/** Operation labels for `etcd_server_apply_duration_seconds`. They follow etcd's names. */
const OPERATIONS: ReadonlyMap<number, string> = new Map([
  [RequestField.PUT, 'Put'],
  [RequestField.DELETE_RANGE, 'DeleteRange'],
  [RequestField.TXN, 'Txn'],
  [RequestField.COMPACTION, 'Compaction'],
  [RequestField.LEASE_GRANT, 'LeaseGrant'],
  [RequestField.LEASE_REVOKE, 'LeaseRevoke'],
  [RequestField.LEASE_EXPIRE, 'LeaseExpire'],
  [RequestField.LEASE_CHECKPOINT, 'LeaseCheckpoint'],
  [RequestField.ALARM, 'Alarm'],
  [RequestField.CLUSTER_VERSION_SET, 'ClusterVersionSet'],
  [RequestField.CLUSTER_MEMBER_ATTR_SET, 'ClusterMemberAttrSet'],
  [RequestField.SESSION_OPEN, 'SessionOpen'],
  [RequestField.SESSION_CLOSE, 'SessionClose'],
  [RequestField.FEATURE_SET, 'FeatureSet'],
  [RequestField.MEMBER_UPDATE, 'MemberUpdate'],
  [RequestField.IMPORT, 'Import'],
  [RequestField.QUOTA_SET, 'QuotaSet'],
  [RequestField.QUOTA_REMOVE, 'QuotaRemove'],
  [RequestField.TIMELINE_START, 'TimelineStart'],
  [RequestField.EPOCH_START, 'EpochStart'],
  [RequestField.RECOVERY_START, 'RecoveryStart'],
  [RequestField.GAP_CROSS, 'GapCross'],
  [RequestField.REVOKE_CERTIFICATES, 'RevokeCertificates'],
  [RequestField.V2, 'V2'],
  [RequestField.AUTH_ENABLE, 'AuthEnable'],
  [RequestField.AUTH_DISABLE, 'AuthDisable'],
  [RequestField.AUTHENTICATE, 'Authenticate'],
  [RequestField.AUTH_USER_ADD, 'AuthUserAdd'],
  [RequestField.AUTH_USER_DELETE, 'AuthUserDelete'],
  [RequestField.AUTH_USER_CHANGE_PASSWORD, 'AuthUserChangePassword'],
  [RequestField.AUTH_USER_GRANT_ROLE, 'AuthUserGrantRole'],
  [RequestField.AUTH_USER_REVOKE_ROLE, 'AuthUserRevokeRole'],
  [RequestField.AUTH_ROLE_ADD, 'AuthRoleAdd'],
  [RequestField.AUTH_ROLE_DELETE, 'AuthRoleDelete'],
  [RequestField.AUTH_ROLE_GRANT_PERMISSION, 'AuthRoleGrantPermission'],
  [RequestField.AUTH_ROLE_REVOKE_PERMISSION, 'AuthRoleRevokePermission'],
]);

export function operationOf(field: number): string {
  return OPERATIONS.get(field) ?? 'Unknown';
}

const UNKNOWN: Command = Object.freeze({ type: 'unknown' });

/** Throws DecodeError. */
export function decodeCommand(field: number, body: Uint8Array): Command {
  switch (field) {
    case RequestField.PUT:
      return write({ type: 'put', request: PutRequest.decode(body) }, true);
    case RequestField.DELETE_RANGE:
      return write({ type: 'delete-range', request: DeleteRangeRequest.decode(body) }, false);
    case RequestField.TXN: {
      const request = TxnRequest.decode(body);
      return write({ type: 'txn', request }, putsSomething(request));
    }
    case RequestField.COMPACTION:
      return { type: 'compaction', request: CompactionRequest.decode(body) };
    case RequestField.LEASE_GRANT:
      return { type: 'lease-grant', request: LeaseGrantRequest.decode(body) };
    case RequestField.LEASE_REVOKE:
      return { type: 'lease-revoke', request: LeaseRevokeRequest.decode(body) };
    case RequestField.LEASE_CHECKPOINT:
      return { type: 'lease-checkpoint', request: LeaseCheckpointRequest.decode(body) };
    case RequestField.ALARM:
      return { type: 'alarm', request: AlarmRequest.decode(body) };
    case RequestField.CLUSTER_VERSION_SET:
      return { type: 'cluster-version', request: ClusterVersionSetRequest.decode(body) };
    case RequestField.CLUSTER_MEMBER_ATTR_SET:
      return { type: 'publish', request: ClusterMemberAttrSetRequest.decode(body) };
    default:
      return decodeOwnCommand(field, body);
  }
}

function decodeOwnCommand(field: number, body: Uint8Array): Command {
  switch (field) {
    case RequestField.SESSION_OPEN:
      return { type: 'session-open', request: SessionOpen.decode(body) };
    case RequestField.SESSION_CLOSE:
      return { type: 'session-close', request: SessionClose.decode(body) };
    case RequestField.FEATURE_SET:
      return { type: 'feature', request: FeatureSet.decode(body) };
    case RequestField.LEASE_EXPIRE:
      return { type: 'lease-expire', request: LeaseExpire.decode(body) };
    case RequestField.MEMBER_UPDATE:
      return { type: 'member-update', request: MemberUpdate.decode(body) };
    case RequestField.IMPORT:
      return { type: 'import', request: ImportRequest.decode(body) };
    case RequestField.QUOTA_SET:
      return { type: 'quota-set', request: QuotaSetRequest.decode(body) };
    case RequestField.QUOTA_REMOVE:
      return { type: 'quota-remove', request: QuotaRemoveRequest.decode(body) };
    case RequestField.TIMELINE_START:
      return { type: 'timeline-start', request: TimelineStart.decode(body) };
    case RequestField.RECOVERY_START:
      return { type: 'recovery-start', request: RecoveryStart.decode(body) };
    case RequestField.GAP_CROSS:
      return { type: 'gap-cross' };
    case RequestField.REVOKE_CERTIFICATES:
      return { type: 'revoke-certificates', request: Revocations.decode(body) };
    case RequestField.V2:
      return { type: 'v2', request: V2Request.decode(body) };
    case RequestField.AUTHENTICATE:
      return { type: 'authenticate', request: InternalAuthenticateRequest.decode(body) };
    default: {
      const change = decodeAuthChange(field, body);
      return change === null ? UNKNOWN : { type: 'auth', change };
    }
  }
}

function write(request: WriteRequest, puts: boolean): Command {
  return { type: 'write', write: request, puts };
}

/** Reports whether either branch, or any nested transaction, contains a put. */
function putsSomething(txn: TxnRequest): boolean {
  return txn.success.some(putsIn) || txn.failure.some(putsIn);
}

function putsIn(op: RequestOp): boolean {
  const request = op.request;
  if (request === null) return false;
  if (request.$case === 'requestPut') return true;
  return request.$case === 'requestTxn' && putsSomething(request.requestTxn);
}
