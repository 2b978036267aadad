// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  EMPTY_BYTES,
} from '@conclave/base';
import {
  allocate,
} from '../protobuf/allocate.js';
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';
import {
  Reader,
  type FieldNames,
} from '../protobuf/reader.js';
import {
  Sizes,
  checkEnd,
  sizeBigint,
  sizeBytes,
  sizeNumber,
  sizeString,
  sizeUint32,
  writeBigint,
  writeBytes,
  writeNumber,
  writeString,
  writeUint32,
} from '../protobuf/writer.js';
import {
  FeatureSet,
  GapCross,
  ImportRequest,
  LeaseExpire,
  RecoveryStart,
  SessionClose,
  SessionOpen,
  TimelineStart,
  V2Request,
  mergeImportRequest,
  mergeLeaseExpire,
  mergeV2Request,
  newImportRequest,
  newLeaseExpire,
  newV2Request,
  sizeImportRequest,
  sizeLeaseExpire,
  sizeV2Request,
  writeImportRequest,
  writeLeaseExpire,
  writeV2Request,
} from './conclave.js';
import {
  AlarmRequest,
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGetRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleListRequest,
  AuthRoleRevokePermissionRequest,
  AuthStatusRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGetRequest,
  AuthUserGrantRoleRequest,
  AuthUserListRequest,
  AuthUserRevokeRoleRequest,
  CompactionRequest,
  DeleteRangeRequest,
  DowngradeVersionTestRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  mergeCompactionRequest,
  mergeDeleteRangeRequest,
  mergeLeaseCheckpointRequest,
  mergeLeaseGrantRequest,
  mergeLeaseRevokeRequest,
  mergePutRequest,
  mergeRangeRequest,
  mergeTxnRequest,
  newCompactionRequest,
  newDeleteRangeRequest,
  newLeaseCheckpointRequest,
  newLeaseGrantRequest,
  newLeaseRevokeRequest,
  newPutRequest,
  newRangeRequest,
  newTxnRequest,
  sizeCompactionRequest,
  sizeDeleteRangeRequest,
  sizeLeaseCheckpointRequest,
  sizeLeaseGrantRequest,
  sizeLeaseRevokeRequest,
  sizePutRequest,
  sizeRangeRequest,
  sizeTxnRequest,
  writeCompactionRequest,
  writeDeleteRangeRequest,
  writeLeaseCheckpointRequest,
  writeLeaseGrantRequest,
  writeLeaseRevokeRequest,
  writePutRequest,
  writeRangeRequest,
  writeTxnRequest,
} from './rpc.js';
import {
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  DowngradeInfoSetRequest,
} from './membership.js';
import {
  MemberUpdate,
} from './state.js';
import {
  QuotaRemoveRequest,
  QuotaSetRequest,
} from './quota.js';
import {
  Revocations,
} from './revocation.js';

/** `etcdserverpb.RequestHeader` */
export interface RequestHeader {
  ID: bigint;
  username: string;
  authRevision: number;
  sessionStartMs: number;
  memberStartMs: number;
  checksum: number;
  session: bigint;
  sequence: number;
  lowestUnanswered: number;
  trace: Uint8Array;
}

const RequestHeaderFields: FieldNames = new Map([
  [1, 'ID'],
  [2, 'Username'],
  [3, 'AuthRevision'],
  [997, 'SessionStartMs'],
  [998, 'MemberStartMs'],
  [999, 'Checksum'],
  [1000, 'Session'],
  [1001, 'Sequence'],
  [1002, 'LowestUnanswered'],
  [1003, 'Trace'],
]);

export function newRequestHeader(): RequestHeader {
  return {
    ID: 0n,
    username: '',
    authRevision: 0,
    sessionStartMs: 0,
    memberStartMs: 0,
    checksum: 0,
    session: 0n,
    sequence: 0,
    lowestUnanswered: 0,
    trace: EMPTY_BYTES,
  };
}

export function sizeRequestHeader(m: RequestHeader): number {
  let n = 0;
  if (m.ID !== 0n) {
    n += 1 + sizeBigint(m.ID);
  }
  if (m.username !== '') {
    n += 1 + sizeString(m.username);
  }
  if (m.authRevision !== 0) {
    n += 1 + sizeNumber(m.authRevision);
  }
  if (m.sessionStartMs !== 0) {
    n += 2 + sizeNumber(m.sessionStartMs);
  }
  if (m.memberStartMs !== 0) {
    n += 2 + sizeNumber(m.memberStartMs);
  }
  if (m.checksum !== 0) {
    n += 2 + sizeUint32(m.checksum);
  }
  if (m.session !== 0n) {
    n += 2 + sizeBigint(m.session);
  }
  if (m.sequence !== 0) {
    n += 2 + sizeNumber(m.sequence);
  }
  if (m.lowestUnanswered !== 0) {
    n += 2 + sizeNumber(m.lowestUnanswered);
  }
  if (m.trace.length !== 0) {
    n += 2 + sizeBytes(m.trace);
  }
  return n;
}

export function writeRequestHeader(m: RequestHeader, out: Uint8Array, at: number): number {
  if (m.ID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.ID, out, at);
  }
  if (m.username !== '') {
    out[at++] = 18;
    at = writeString(m.username, out, at);
  }
  if (m.authRevision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.authRevision, out, at);
  }
  if (m.sessionStartMs !== 0) {
    out[at++] = 168;
    out[at++] = 62;
    at = writeNumber(m.sessionStartMs, out, at);
  }
  if (m.memberStartMs !== 0) {
    out[at++] = 176;
    out[at++] = 62;
    at = writeNumber(m.memberStartMs, out, at);
  }
  if (m.checksum !== 0) {
    out[at++] = 184;
    out[at++] = 62;
    at = writeUint32(m.checksum, out, at);
  }
  if (m.session !== 0n) {
    out[at++] = 192;
    out[at++] = 62;
    at = writeBigint(m.session, out, at);
  }
  if (m.sequence !== 0) {
    out[at++] = 200;
    out[at++] = 62;
    at = writeNumber(m.sequence, out, at);
  }
  if (m.lowestUnanswered !== 0) {
    out[at++] = 208;
    out[at++] = 62;
    at = writeNumber(m.lowestUnanswered, out, at);
  }
  if (m.trace.length !== 0) {
    out[at++] = 218;
    out[at++] = 62;
    at = writeBytes(m.trace, out, at);
  }
  return at;
}

export function mergeRequestHeader(r: Reader, m: RequestHeader): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.ID = r.uint64();
        break;
      }
      case 18: {
        m.username = r.string();
        break;
      }
      case 24: {
        m.authRevision = r.uint64Number();
        break;
      }
      case 7976: {
        m.sessionStartMs = r.uint64Number();
        break;
      }
      case 7984: {
        m.memberStartMs = r.uint64Number();
        break;
      }
      case 7992: {
        m.checksum = r.uint32();
        break;
      }
      case 8000: {
        m.session = r.uint64();
        break;
      }
      case 8008: {
        m.sequence = r.uint64Number();
        break;
      }
      case 8016: {
        m.lowestUnanswered = r.uint64Number();
        break;
      }
      case 8026: {
        m.trace = r.view();
        break;
      }
      default:
        r.other(tag, 'RequestHeader', RequestHeaderFields);
    }
  }
}

export const RequestHeader: Codec<RequestHeader> = {
  typeName: 'etcdserverpb.RequestHeader',
  create(fields) {
    const m = newRequestHeader();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeRequestHeader(m);
  },
  write(m, out, at) {
    return writeRequestHeader(m, out, at);
  },
  encode(m) {
    const size = sizeRequestHeader(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeRequestHeader(m, out, 0), size);
    return out;
  },
  merge: mergeRequestHeader,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newRequestHeader();
    mergeRequestHeader(r, m);
    return m;
  },
};

/** `etcdserverpb.InternalAuthenticateRequest` */
export interface InternalAuthenticateRequest {
  name: string;
  password: string;
  simpleToken: string;
}
export const InternalAuthenticateRequest: Codec<InternalAuthenticateRequest> = /* @__PURE__ */ tableCodec('etcdserverpb.InternalAuthenticateRequest', 'name:s1 password:s2 simpleToken:s3');

/** `etcdserverpb.InternalRaftRequest` */
export interface InternalRaftRequest {
  ID: bigint;
  v2: V2Request | null;
  range: RangeRequest | null;
  put: PutRequest | null;
  deleteRange: DeleteRangeRequest | null;
  txn: TxnRequest | null;
  compaction: CompactionRequest | null;
  leaseGrant: LeaseGrantRequest | null;
  leaseRevoke: LeaseRevokeRequest | null;
  alarm: AlarmRequest | null;
  leaseCheckpoint: LeaseCheckpointRequest | null;
  header: RequestHeader | null;
  authEnable: AuthEnableRequest | null;
  authDisable: AuthDisableRequest | null;
  authenticate: InternalAuthenticateRequest | null;
  authStatus: AuthStatusRequest | null;
  authUserAdd: AuthUserAddRequest | null;
  authUserDelete: AuthUserDeleteRequest | null;
  authUserGet: AuthUserGetRequest | null;
  authUserChangePassword: AuthUserChangePasswordRequest | null;
  authUserGrantRole: AuthUserGrantRoleRequest | null;
  authUserRevokeRole: AuthUserRevokeRoleRequest | null;
  authUserList: AuthUserListRequest | null;
  authRoleList: AuthRoleListRequest | null;
  authRoleAdd: AuthRoleAddRequest | null;
  authRoleDelete: AuthRoleDeleteRequest | null;
  authRoleGet: AuthRoleGetRequest | null;
  authRoleGrantPermission: AuthRoleGrantPermissionRequest | null;
  authRoleRevokePermission: AuthRoleRevokePermissionRequest | null;
  clusterVersionSet: ClusterVersionSetRequest | null;
  clusterMemberAttrSet: ClusterMemberAttrSetRequest | null;
  downgradeInfoSet: DowngradeInfoSetRequest | null;
  downgradeVersionTest: DowngradeVersionTestRequest | null;
  sessionOpen: SessionOpen | null;
  sessionClose: SessionClose | null;
  featureSet: FeatureSet | null;
  leaseExpire: LeaseExpire | null;
  memberUpdate: MemberUpdate | null;
  import: ImportRequest | null;
  quotaSet: QuotaSetRequest | null;
  quotaRemove: QuotaRemoveRequest | null;
  timelineStart: TimelineStart | null;
  epochStart: Uint8Array;
  recoveryStart: RecoveryStart | null;
  gapCross: GapCross | null;
  revokeCertificates: Revocations | null;
}

const InternalRaftRequestFields: FieldNames = new Map([
  [1, 'ID'],
  [2, 'V2'],
  [3, 'Range'],
  [4, 'Put'],
  [5, 'DeleteRange'],
  [6, 'Txn'],
  [7, 'Compaction'],
  [8, 'LeaseGrant'],
  [9, 'LeaseRevoke'],
  [10, 'Alarm'],
  [11, 'LeaseCheckpoint'],
  [100, 'Header'],
  [1000, 'AuthEnable'],
  [1011, 'AuthDisable'],
  [1012, 'Authenticate'],
  [1013, 'AuthStatus'],
  [1100, 'AuthUserAdd'],
  [1101, 'AuthUserDelete'],
  [1102, 'AuthUserGet'],
  [1103, 'AuthUserChangePassword'],
  [1104, 'AuthUserGrantRole'],
  [1105, 'AuthUserRevokeRole'],
  [1106, 'AuthUserList'],
  [1107, 'AuthRoleList'],
  [1200, 'AuthRoleAdd'],
  [1201, 'AuthRoleDelete'],
  [1202, 'AuthRoleGet'],
  [1203, 'AuthRoleGrantPermission'],
  [1204, 'AuthRoleRevokePermission'],
  [1300, 'ClusterVersionSet'],
  [1301, 'ClusterMemberAttrSet'],
  [1302, 'DowngradeInfoSet'],
  [9900, 'DowngradeVersionTest'],
  [20000, 'SessionOpen'],
  [20001, 'SessionClose'],
  [20002, 'FeatureSet'],
  [20003, 'LeaseExpire'],
  [20004, 'MemberUpdate'],
  [20005, 'Import'],
  [20006, 'QuotaSet'],
  [20007, 'QuotaRemove'],
  [20008, 'TimelineStart'],
  [20009, 'EpochStart'],
  [20010, 'RecoveryStart'],
  [20011, 'GapCross'],
  [20012, 'RevokeCertificates'],
]);

export function newInternalRaftRequest(): InternalRaftRequest {
  return {
    ID: 0n,
    v2: null,
    range: null,
    put: null,
    deleteRange: null,
    txn: null,
    compaction: null,
    leaseGrant: null,
    leaseRevoke: null,
    alarm: null,
    leaseCheckpoint: null,
    header: null,
    authEnable: null,
    authDisable: null,
    authenticate: null,
    authStatus: null,
    authUserAdd: null,
    authUserDelete: null,
    authUserGet: null,
    authUserChangePassword: null,
    authUserGrantRole: null,
    authUserRevokeRole: null,
    authUserList: null,
    authRoleList: null,
    authRoleAdd: null,
    authRoleDelete: null,
    authRoleGet: null,
    authRoleGrantPermission: null,
    authRoleRevokePermission: null,
    clusterVersionSet: null,
    clusterMemberAttrSet: null,
    downgradeInfoSet: null,
    downgradeVersionTest: null,
    sessionOpen: null,
    sessionClose: null,
    featureSet: null,
    leaseExpire: null,
    memberUpdate: null,
    import: null,
    quotaSet: null,
    quotaRemove: null,
    timelineStart: null,
    epochStart: EMPTY_BYTES,
    recoveryStart: null,
    gapCross: null,
    revokeCertificates: null,
  };
}

export function sizeInternalRaftRequest(m: InternalRaftRequest, sizes: Sizes): number {
  let n = 0;
  if (m.ID !== 0n) {
    n += 1 + sizeBigint(m.ID);
  }
  if (m.v2 !== null) {
    const size = sizeV2Request(m.v2);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.range !== null) {
    const size = sizeRangeRequest(m.range);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.put !== null) {
    const size = sizePutRequest(m.put);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.deleteRange !== null) {
    const size = sizeDeleteRangeRequest(m.deleteRange);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.txn !== null) {
    const slot = sizes.reserve();
    const size = sizeTxnRequest(m.txn, sizes);
    sizes.fill(slot, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.compaction !== null) {
    const size = sizeCompactionRequest(m.compaction);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.leaseGrant !== null) {
    const size = sizeLeaseGrantRequest(m.leaseGrant);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.leaseRevoke !== null) {
    const size = sizeLeaseRevokeRequest(m.leaseRevoke);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.alarm !== null) {
    const size = AlarmRequest.sizeOf(m.alarm);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.leaseCheckpoint !== null) {
    const slot = sizes.reserve();
    const size = sizeLeaseCheckpointRequest(m.leaseCheckpoint, sizes);
    sizes.fill(slot, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.header !== null) {
    const size = sizeRequestHeader(m.header);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authEnable !== null) {
    const size = AuthEnableRequest.sizeOf(m.authEnable);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authDisable !== null) {
    const size = AuthDisableRequest.sizeOf(m.authDisable);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authenticate !== null) {
    const size = InternalAuthenticateRequest.sizeOf(m.authenticate);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authStatus !== null) {
    const size = AuthStatusRequest.sizeOf(m.authStatus);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authUserAdd !== null) {
    const size = AuthUserAddRequest.sizeOf(m.authUserAdd);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authUserDelete !== null) {
    const size = AuthUserDeleteRequest.sizeOf(m.authUserDelete);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authUserGet !== null) {
    const size = AuthUserGetRequest.sizeOf(m.authUserGet);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authUserChangePassword !== null) {
    const size = AuthUserChangePasswordRequest.sizeOf(m.authUserChangePassword);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authUserGrantRole !== null) {
    const size = AuthUserGrantRoleRequest.sizeOf(m.authUserGrantRole);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authUserRevokeRole !== null) {
    const size = AuthUserRevokeRoleRequest.sizeOf(m.authUserRevokeRole);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authUserList !== null) {
    const size = AuthUserListRequest.sizeOf(m.authUserList);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authRoleList !== null) {
    const size = AuthRoleListRequest.sizeOf(m.authRoleList);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authRoleAdd !== null) {
    const size = AuthRoleAddRequest.sizeOf(m.authRoleAdd);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authRoleDelete !== null) {
    const size = AuthRoleDeleteRequest.sizeOf(m.authRoleDelete);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authRoleGet !== null) {
    const size = AuthRoleGetRequest.sizeOf(m.authRoleGet);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authRoleGrantPermission !== null) {
    const size = AuthRoleGrantPermissionRequest.sizeOf(m.authRoleGrantPermission);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.authRoleRevokePermission !== null) {
    const size = AuthRoleRevokePermissionRequest.sizeOf(m.authRoleRevokePermission);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.clusterVersionSet !== null) {
    const size = ClusterVersionSetRequest.sizeOf(m.clusterVersionSet);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.clusterMemberAttrSet !== null) {
    const size = ClusterMemberAttrSetRequest.sizeOf(m.clusterMemberAttrSet);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.downgradeInfoSet !== null) {
    const size = DowngradeInfoSetRequest.sizeOf(m.downgradeInfoSet);
    sizes.add(size);
    n += 2 + sizeUint32(size) + size;
  }
  if (m.downgradeVersionTest !== null) {
    const size = DowngradeVersionTestRequest.sizeOf(m.downgradeVersionTest);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.sessionOpen !== null) {
    const size = SessionOpen.sizeOf(m.sessionOpen);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.sessionClose !== null) {
    const size = SessionClose.sizeOf(m.sessionClose);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.featureSet !== null) {
    const size = FeatureSet.sizeOf(m.featureSet);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.leaseExpire !== null) {
    const size = sizeLeaseExpire(m.leaseExpire);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.memberUpdate !== null) {
    const size = MemberUpdate.sizeOf(m.memberUpdate);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.import !== null) {
    const slot = sizes.reserve();
    const size = sizeImportRequest(m.import, sizes);
    sizes.fill(slot, size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.quotaSet !== null) {
    const size = QuotaSetRequest.sizeOf(m.quotaSet);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.quotaRemove !== null) {
    const size = QuotaRemoveRequest.sizeOf(m.quotaRemove);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.timelineStart !== null) {
    const size = TimelineStart.sizeOf(m.timelineStart);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.epochStart.length !== 0) {
    n += 3 + sizeBytes(m.epochStart);
  }
  if (m.recoveryStart !== null) {
    const size = RecoveryStart.sizeOf(m.recoveryStart);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.gapCross !== null) {
    const size = GapCross.sizeOf(m.gapCross);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  if (m.revokeCertificates !== null) {
    const size = Revocations.sizeOf(m.revokeCertificates);
    sizes.add(size);
    n += 3 + sizeUint32(size) + size;
  }
  return n;
}

export function writeInternalRaftRequest(m: InternalRaftRequest, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.ID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.ID, out, at);
  }
  if (m.v2 !== null) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeV2Request(m.v2, out, at);
  }
  if (m.range !== null) {
    out[at++] = 26;
    at = writeUint32(sizes.next(), out, at);
    at = writeRangeRequest(m.range, out, at);
  }
  if (m.put !== null) {
    out[at++] = 34;
    at = writeUint32(sizes.next(), out, at);
    at = writePutRequest(m.put, out, at);
  }
  if (m.deleteRange !== null) {
    out[at++] = 42;
    at = writeUint32(sizes.next(), out, at);
    at = writeDeleteRangeRequest(m.deleteRange, out, at);
  }
  if (m.txn !== null) {
    out[at++] = 50;
    at = writeUint32(sizes.next(), out, at);
    at = writeTxnRequest(m.txn, out, at, sizes);
  }
  if (m.compaction !== null) {
    out[at++] = 58;
    at = writeUint32(sizes.next(), out, at);
    at = writeCompactionRequest(m.compaction, out, at);
  }
  if (m.leaseGrant !== null) {
    out[at++] = 66;
    at = writeUint32(sizes.next(), out, at);
    at = writeLeaseGrantRequest(m.leaseGrant, out, at);
  }
  if (m.leaseRevoke !== null) {
    out[at++] = 74;
    at = writeUint32(sizes.next(), out, at);
    at = writeLeaseRevokeRequest(m.leaseRevoke, out, at);
  }
  if (m.alarm !== null) {
    out[at++] = 82;
    at = writeUint32(sizes.next(), out, at);
    at = AlarmRequest.write(m.alarm, out, at);
  }
  if (m.leaseCheckpoint !== null) {
    out[at++] = 90;
    at = writeUint32(sizes.next(), out, at);
    at = writeLeaseCheckpointRequest(m.leaseCheckpoint, out, at, sizes);
  }
  if (m.header !== null) {
    out[at++] = 162;
    out[at++] = 6;
    at = writeUint32(sizes.next(), out, at);
    at = writeRequestHeader(m.header, out, at);
  }
  if (m.authEnable !== null) {
    out[at++] = 194;
    out[at++] = 62;
    at = writeUint32(sizes.next(), out, at);
    at = AuthEnableRequest.write(m.authEnable, out, at);
  }
  if (m.authDisable !== null) {
    out[at++] = 154;
    out[at++] = 63;
    at = writeUint32(sizes.next(), out, at);
    at = AuthDisableRequest.write(m.authDisable, out, at);
  }
  if (m.authenticate !== null) {
    out[at++] = 162;
    out[at++] = 63;
    at = writeUint32(sizes.next(), out, at);
    at = InternalAuthenticateRequest.write(m.authenticate, out, at);
  }
  if (m.authStatus !== null) {
    out[at++] = 170;
    out[at++] = 63;
    at = writeUint32(sizes.next(), out, at);
    at = AuthStatusRequest.write(m.authStatus, out, at);
  }
  if (m.authUserAdd !== null) {
    out[at++] = 226;
    out[at++] = 68;
    at = writeUint32(sizes.next(), out, at);
    at = AuthUserAddRequest.write(m.authUserAdd, out, at);
  }
  if (m.authUserDelete !== null) {
    out[at++] = 234;
    out[at++] = 68;
    at = writeUint32(sizes.next(), out, at);
    at = AuthUserDeleteRequest.write(m.authUserDelete, out, at);
  }
  if (m.authUserGet !== null) {
    out[at++] = 242;
    out[at++] = 68;
    at = writeUint32(sizes.next(), out, at);
    at = AuthUserGetRequest.write(m.authUserGet, out, at);
  }
  if (m.authUserChangePassword !== null) {
    out[at++] = 250;
    out[at++] = 68;
    at = writeUint32(sizes.next(), out, at);
    at = AuthUserChangePasswordRequest.write(m.authUserChangePassword, out, at);
  }
  if (m.authUserGrantRole !== null) {
    out[at++] = 130;
    out[at++] = 69;
    at = writeUint32(sizes.next(), out, at);
    at = AuthUserGrantRoleRequest.write(m.authUserGrantRole, out, at);
  }
  if (m.authUserRevokeRole !== null) {
    out[at++] = 138;
    out[at++] = 69;
    at = writeUint32(sizes.next(), out, at);
    at = AuthUserRevokeRoleRequest.write(m.authUserRevokeRole, out, at);
  }
  if (m.authUserList !== null) {
    out[at++] = 146;
    out[at++] = 69;
    at = writeUint32(sizes.next(), out, at);
    at = AuthUserListRequest.write(m.authUserList, out, at);
  }
  if (m.authRoleList !== null) {
    out[at++] = 154;
    out[at++] = 69;
    at = writeUint32(sizes.next(), out, at);
    at = AuthRoleListRequest.write(m.authRoleList, out, at);
  }
  if (m.authRoleAdd !== null) {
    out[at++] = 130;
    out[at++] = 75;
    at = writeUint32(sizes.next(), out, at);
    at = AuthRoleAddRequest.write(m.authRoleAdd, out, at);
  }
  if (m.authRoleDelete !== null) {
    out[at++] = 138;
    out[at++] = 75;
    at = writeUint32(sizes.next(), out, at);
    at = AuthRoleDeleteRequest.write(m.authRoleDelete, out, at);
  }
  if (m.authRoleGet !== null) {
    out[at++] = 146;
    out[at++] = 75;
    at = writeUint32(sizes.next(), out, at);
    at = AuthRoleGetRequest.write(m.authRoleGet, out, at);
  }
  if (m.authRoleGrantPermission !== null) {
    out[at++] = 154;
    out[at++] = 75;
    at = writeUint32(sizes.next(), out, at);
    at = AuthRoleGrantPermissionRequest.write(m.authRoleGrantPermission, out, at);
  }
  if (m.authRoleRevokePermission !== null) {
    out[at++] = 162;
    out[at++] = 75;
    at = writeUint32(sizes.next(), out, at);
    at = AuthRoleRevokePermissionRequest.write(m.authRoleRevokePermission, out, at);
  }
  if (m.clusterVersionSet !== null) {
    out[at++] = 162;
    out[at++] = 81;
    at = writeUint32(sizes.next(), out, at);
    at = ClusterVersionSetRequest.write(m.clusterVersionSet, out, at);
  }
  if (m.clusterMemberAttrSet !== null) {
    out[at++] = 170;
    out[at++] = 81;
    at = writeUint32(sizes.next(), out, at);
    at = ClusterMemberAttrSetRequest.write(m.clusterMemberAttrSet, out, at);
  }
  if (m.downgradeInfoSet !== null) {
    out[at++] = 178;
    out[at++] = 81;
    at = writeUint32(sizes.next(), out, at);
    at = DowngradeInfoSetRequest.write(m.downgradeInfoSet, out, at);
  }
  if (m.downgradeVersionTest !== null) {
    out[at++] = 226;
    out[at++] = 234;
    out[at++] = 4;
    at = writeUint32(sizes.next(), out, at);
    at = DowngradeVersionTestRequest.write(m.downgradeVersionTest, out, at);
  }
  if (m.sessionOpen !== null) {
    out[at++] = 130;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = SessionOpen.write(m.sessionOpen, out, at);
  }
  if (m.sessionClose !== null) {
    out[at++] = 138;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = SessionClose.write(m.sessionClose, out, at);
  }
  if (m.featureSet !== null) {
    out[at++] = 146;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = FeatureSet.write(m.featureSet, out, at);
  }
  if (m.leaseExpire !== null) {
    out[at++] = 154;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = writeLeaseExpire(m.leaseExpire, out, at);
  }
  if (m.memberUpdate !== null) {
    out[at++] = 162;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = MemberUpdate.write(m.memberUpdate, out, at);
  }
  if (m.import !== null) {
    out[at++] = 170;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = writeImportRequest(m.import, out, at, sizes);
  }
  if (m.quotaSet !== null) {
    out[at++] = 178;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = QuotaSetRequest.write(m.quotaSet, out, at);
  }
  if (m.quotaRemove !== null) {
    out[at++] = 186;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = QuotaRemoveRequest.write(m.quotaRemove, out, at);
  }
  if (m.timelineStart !== null) {
    out[at++] = 194;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = TimelineStart.write(m.timelineStart, out, at);
  }
  if (m.epochStart.length !== 0) {
    out[at++] = 202;
    out[at++] = 226;
    out[at++] = 9;
    at = writeBytes(m.epochStart, out, at);
  }
  if (m.recoveryStart !== null) {
    out[at++] = 210;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = RecoveryStart.write(m.recoveryStart, out, at);
  }
  if (m.gapCross !== null) {
    out[at++] = 218;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = GapCross.write(m.gapCross, out, at);
  }
  if (m.revokeCertificates !== null) {
    out[at++] = 226;
    out[at++] = 226;
    out[at++] = 9;
    at = writeUint32(sizes.next(), out, at);
    at = Revocations.write(m.revokeCertificates, out, at);
  }
  return at;
}

export function mergeInternalRaftRequest(r: Reader, m: InternalRaftRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.ID = r.uint64();
        break;
      }
      case 18: {
        const v = (m.v2 ??= newV2Request());
        const outer = r.enter();
        mergeV2Request(r, v);
        r.leave(outer);
        break;
      }
      case 26: {
        const v = (m.range ??= newRangeRequest());
        const outer = r.enter();
        mergeRangeRequest(r, v);
        r.leave(outer);
        break;
      }
      case 34: {
        const v = (m.put ??= newPutRequest());
        const outer = r.enter();
        mergePutRequest(r, v);
        r.leave(outer);
        break;
      }
      case 42: {
        const v = (m.deleteRange ??= newDeleteRangeRequest());
        const outer = r.enter();
        mergeDeleteRangeRequest(r, v);
        r.leave(outer);
        break;
      }
      case 50: {
        const v = (m.txn ??= newTxnRequest());
        const outer = r.enter();
        mergeTxnRequest(r, v);
        r.leave(outer);
        break;
      }
      case 58: {
        const v = (m.compaction ??= newCompactionRequest());
        const outer = r.enter();
        mergeCompactionRequest(r, v);
        r.leave(outer);
        break;
      }
      case 66: {
        const v = (m.leaseGrant ??= newLeaseGrantRequest());
        const outer = r.enter();
        mergeLeaseGrantRequest(r, v);
        r.leave(outer);
        break;
      }
      case 74: {
        const v = (m.leaseRevoke ??= newLeaseRevokeRequest());
        const outer = r.enter();
        mergeLeaseRevokeRequest(r, v);
        r.leave(outer);
        break;
      }
      case 82: {
        const v = (m.alarm ??= AlarmRequest.create());
        const outer = r.enter();
        AlarmRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 90: {
        const v = (m.leaseCheckpoint ??= newLeaseCheckpointRequest());
        const outer = r.enter();
        mergeLeaseCheckpointRequest(r, v);
        r.leave(outer);
        break;
      }
      case 802: {
        const v = (m.header ??= newRequestHeader());
        const outer = r.enter();
        mergeRequestHeader(r, v);
        r.leave(outer);
        break;
      }
      case 8002: {
        const v = (m.authEnable ??= AuthEnableRequest.create());
        const outer = r.enter();
        AuthEnableRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8090: {
        const v = (m.authDisable ??= AuthDisableRequest.create());
        const outer = r.enter();
        AuthDisableRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8098: {
        const v = (m.authenticate ??= InternalAuthenticateRequest.create());
        const outer = r.enter();
        InternalAuthenticateRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8106: {
        const v = (m.authStatus ??= AuthStatusRequest.create());
        const outer = r.enter();
        AuthStatusRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8802: {
        const v = (m.authUserAdd ??= AuthUserAddRequest.create());
        const outer = r.enter();
        AuthUserAddRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8810: {
        const v = (m.authUserDelete ??= AuthUserDeleteRequest.create());
        const outer = r.enter();
        AuthUserDeleteRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8818: {
        const v = (m.authUserGet ??= AuthUserGetRequest.create());
        const outer = r.enter();
        AuthUserGetRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8826: {
        const v = (m.authUserChangePassword ??= AuthUserChangePasswordRequest.create());
        const outer = r.enter();
        AuthUserChangePasswordRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8834: {
        const v = (m.authUserGrantRole ??= AuthUserGrantRoleRequest.create());
        const outer = r.enter();
        AuthUserGrantRoleRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8842: {
        const v = (m.authUserRevokeRole ??= AuthUserRevokeRoleRequest.create());
        const outer = r.enter();
        AuthUserRevokeRoleRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8850: {
        const v = (m.authUserList ??= AuthUserListRequest.create());
        const outer = r.enter();
        AuthUserListRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 8858: {
        const v = (m.authRoleList ??= AuthRoleListRequest.create());
        const outer = r.enter();
        AuthRoleListRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 9602: {
        const v = (m.authRoleAdd ??= AuthRoleAddRequest.create());
        const outer = r.enter();
        AuthRoleAddRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 9610: {
        const v = (m.authRoleDelete ??= AuthRoleDeleteRequest.create());
        const outer = r.enter();
        AuthRoleDeleteRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 9618: {
        const v = (m.authRoleGet ??= AuthRoleGetRequest.create());
        const outer = r.enter();
        AuthRoleGetRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 9626: {
        const v = (m.authRoleGrantPermission ??= AuthRoleGrantPermissionRequest.create());
        const outer = r.enter();
        AuthRoleGrantPermissionRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 9634: {
        const v = (m.authRoleRevokePermission ??= AuthRoleRevokePermissionRequest.create());
        const outer = r.enter();
        AuthRoleRevokePermissionRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 10402: {
        const v = (m.clusterVersionSet ??= ClusterVersionSetRequest.create());
        const outer = r.enter();
        ClusterVersionSetRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 10410: {
        const v = (m.clusterMemberAttrSet ??= ClusterMemberAttrSetRequest.create());
        const outer = r.enter();
        ClusterMemberAttrSetRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 10418: {
        const v = (m.downgradeInfoSet ??= DowngradeInfoSetRequest.create());
        const outer = r.enter();
        DowngradeInfoSetRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 79202: {
        const v = (m.downgradeVersionTest ??= DowngradeVersionTestRequest.create());
        const outer = r.enter();
        DowngradeVersionTestRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160002: {
        const v = (m.sessionOpen ??= SessionOpen.create());
        const outer = r.enter();
        SessionOpen.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160010: {
        const v = (m.sessionClose ??= SessionClose.create());
        const outer = r.enter();
        SessionClose.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160018: {
        const v = (m.featureSet ??= FeatureSet.create());
        const outer = r.enter();
        FeatureSet.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160026: {
        const v = (m.leaseExpire ??= newLeaseExpire());
        const outer = r.enter();
        mergeLeaseExpire(r, v);
        r.leave(outer);
        break;
      }
      case 160034: {
        const v = (m.memberUpdate ??= MemberUpdate.create());
        const outer = r.enter();
        MemberUpdate.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160042: {
        const v = (m.import ??= newImportRequest());
        const outer = r.enter();
        mergeImportRequest(r, v);
        r.leave(outer);
        break;
      }
      case 160050: {
        const v = (m.quotaSet ??= QuotaSetRequest.create());
        const outer = r.enter();
        QuotaSetRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160058: {
        const v = (m.quotaRemove ??= QuotaRemoveRequest.create());
        const outer = r.enter();
        QuotaRemoveRequest.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160066: {
        const v = (m.timelineStart ??= TimelineStart.create());
        const outer = r.enter();
        TimelineStart.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160074: {
        m.epochStart = r.view();
        break;
      }
      case 160082: {
        const v = (m.recoveryStart ??= RecoveryStart.create());
        const outer = r.enter();
        RecoveryStart.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160090: {
        const v = (m.gapCross ??= GapCross.create());
        const outer = r.enter();
        GapCross.merge(r, v);
        r.leave(outer);
        break;
      }
      case 160098: {
        const v = (m.revokeCertificates ??= Revocations.create());
        const outer = r.enter();
        Revocations.merge(r, v);
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'InternalRaftRequest', InternalRaftRequestFields);
    }
  }
}

export const InternalRaftRequest: Codec<InternalRaftRequest> = {
  typeName: 'etcdserverpb.InternalRaftRequest',
  create(fields) {
    const m = newInternalRaftRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeInternalRaftRequest(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeInternalRaftRequest(m, sizes);
    return writeInternalRaftRequest(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeInternalRaftRequest(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeInternalRaftRequest(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeInternalRaftRequest,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newInternalRaftRequest();
    mergeInternalRaftRequest(r, m);
    return m;
  },
};
