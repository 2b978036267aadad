// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { type Compact, compact } from '../protobuf/compact.js';
import { Event, KeyValue } from './compact-mvcc.js';
import { Permission, UserAddOptions } from './compact-auth.js';

/** `etcdserverpb.RangeRequest.SortOrder`. Unknown values are kept, hence any number. */
export const SortOrder = {
  NONE: 0,
  ASCEND: 1,
  DESCEND: 2,
} as const;
export type SortOrder = number;

/** `etcdserverpb.RangeRequest.SortTarget`. Unknown values are kept, hence any number. */
export const SortTarget = {
  KEY: 0,
  VERSION: 1,
  CREATE: 2,
  MOD: 3,
  VALUE: 4,
} as const;
export type SortTarget = number;

/** `etcdserverpb.Compare.CompareResult`. Unknown values are kept, hence any number. */
export const CompareResult = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
} as const;
export type CompareResult = number;

/** `etcdserverpb.Compare.CompareTarget`. Unknown values are kept, hence any number. */
export const CompareTarget = {
  VERSION: 0,
  CREATE: 1,
  MOD: 2,
  VALUE: 3,
  LEASE: 4,
} as const;
export type CompareTarget = number;

/** `etcdserverpb.WatchCreateRequest.FilterType`. Unknown values are kept, hence any number. */
export const FilterType = {
  NOPUT: 0,
  NODELETE: 1,
} as const;
export type FilterType = number;

/** `etcdserverpb.AlarmType`. Unknown values are kept, hence any number. */
export const AlarmType = {
  NONE: 0,
  NOSPACE: 1,
  CORRUPT: 2,
} as const;
export type AlarmType = number;

/** `etcdserverpb.AlarmRequest.AlarmAction`. Unknown values are kept, hence any number. */
export const AlarmAction = {
  GET: 0,
  ACTIVATE: 1,
  DEACTIVATE: 2,
} as const;
export type AlarmAction = number;

/** `etcdserverpb.DowngradeRequest.DowngradeAction`. Unknown values are kept, hence any number. */
export const DowngradeAction = {
  VALIDATE: 0,
  ENABLE: 1,
  CANCEL: 2,
} as const;
export type DowngradeAction = number;

export const ResponseHeader: Compact = /* @__PURE__ */ compact('clusterId:L1 memberId:L2 revision:n3 raftTerm:N4');
export const RangeRequest: Compact = /* @__PURE__ */ compact('key:b1 rangeEnd:b2 limit:n3 revision:n4 sortOrder:i5 sortTarget:i6 serializable:o7 keysOnly:o8 countOnly:o9 minModRevision:n10 maxModRevision:n11 minCreateRevision:n12 maxCreateRevision:n13');
export const RangeResponse: Compact = /* @__PURE__ */ compact('header:m1 kvs:m*2 more:o3 count:n4', () => [ResponseHeader, KeyValue]);
export const PutRequest: Compact = /* @__PURE__ */ compact('key:b1 value:b2 lease:l3 prevKv:o4 ignoreValue:o5 ignoreLease:o6');
export const PutResponse: Compact = /* @__PURE__ */ compact('header:m1 prevKv:m2', () => [ResponseHeader, KeyValue]);
export const DeleteRangeRequest: Compact = /* @__PURE__ */ compact('key:b1 rangeEnd:b2 prevKv:o3');
export const DeleteRangeResponse: Compact = /* @__PURE__ */ compact('header:m1 deleted:n2 prevKvs:m*3', () => [ResponseHeader, KeyValue]);
export const RequestOp: Compact = /* @__PURE__ */ compact('requestRange@request:m1 requestPut@request:m2 requestDeleteRange@request:m3 requestTxn@request:m4', () => [RangeRequest, PutRequest, DeleteRangeRequest, TxnRequest]);
export const ResponseOp: Compact = /* @__PURE__ */ compact('responseRange@response:m1 responsePut@response:m2 responseDeleteRange@response:m3 responseTxn@response:m4', () => [RangeResponse, PutResponse, DeleteRangeResponse, TxnResponse]);
export const Compare: Compact = /* @__PURE__ */ compact('result:i1 target:i2 key:b3 version@targetUnion:n4 createRevision@targetUnion:n5 modRevision@targetUnion:n6 value@targetUnion:b7 lease@targetUnion:l8 rangeEnd:b64');
export const TxnRequest: Compact = /* @__PURE__ */ compact('compare:m*1 success:m*2 failure:m*3', () => [Compare, RequestOp, RequestOp]);
export const TxnResponse: Compact = /* @__PURE__ */ compact('header:m1 succeeded:o2 responses:m*3', () => [ResponseHeader, ResponseOp]);
export const CompactionRequest: Compact = /* @__PURE__ */ compact('revision:n1 physical:o2');
export const CompactionResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const HashRequest: Compact = /* @__PURE__ */ compact('');
export const HashKVRequest: Compact = /* @__PURE__ */ compact('revision:n1');
export const HashKVResponse: Compact = /* @__PURE__ */ compact('header:m1 hash:u2 compactRevision:n3 hashRevision:n4', () => [ResponseHeader]);
export const HashResponse: Compact = /* @__PURE__ */ compact('header:m1 hash:u2', () => [ResponseHeader]);
export const SnapshotRequest: Compact = /* @__PURE__ */ compact('');
export const SnapshotResponse: Compact = /* @__PURE__ */ compact('header:m1 remainingBytes:N2 blob:b3 version:s4', () => [ResponseHeader]);
export const WatchRequest: Compact = /* @__PURE__ */ compact('createRequest@requestUnion:m1 cancelRequest@requestUnion:m2 progressRequest@requestUnion:m3', () => [WatchCreateRequest, WatchCancelRequest, WatchProgressRequest]);
export const WatchCreateRequest: Compact = /* @__PURE__ */ compact('key:b1 rangeEnd:b2 startRevision:n3 progressNotify:o4 filters:i*5 prevKv:o6 watchId:n7 fragment:o8');
export const WatchCancelRequest: Compact = /* @__PURE__ */ compact('watchId:n1');
export const WatchProgressRequest: Compact = /* @__PURE__ */ compact('');
export const WatchResponse: Compact = /* @__PURE__ */ compact('header:m1 watchId:n2 created:o3 canceled:o4 compactRevision:n5 cancelReason:s6 fragment:o7 events:m*11', () => [ResponseHeader, Event]);
export const LeaseGrantRequest: Compact = /* @__PURE__ */ compact('TTL:n1 ID:l2');
export const LeaseGrantResponse: Compact = /* @__PURE__ */ compact('header:m1 ID:l2 TTL:n3 error:s4', () => [ResponseHeader]);
export const LeaseRevokeRequest: Compact = /* @__PURE__ */ compact('ID:l1');
export const LeaseRevokeResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const LeaseCheckpoint: Compact = /* @__PURE__ */ compact('ID:l1 remainingTTL:n2');
export const LeaseCheckpointRequest: Compact = /* @__PURE__ */ compact('checkpoints:m*1 term:N1000 index:N1001', () => [LeaseCheckpoint]);
export const LeaseCheckpointResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const LeaseKeepAliveRequest: Compact = /* @__PURE__ */ compact('ID:l1');
export const LeaseKeepAliveResponse: Compact = /* @__PURE__ */ compact('header:m1 ID:l2 TTL:n3', () => [ResponseHeader]);
export const LeaseTimeToLiveRequest: Compact = /* @__PURE__ */ compact('ID:l1 keys:o2');
export const LeaseTimeToLiveResponse: Compact = /* @__PURE__ */ compact('header:m1 ID:l2 TTL:n3 grantedTTL:n4 keys:b*5', () => [ResponseHeader]);
export const LeaseLeasesRequest: Compact = /* @__PURE__ */ compact('');
export const LeaseStatus: Compact = /* @__PURE__ */ compact('ID:l1');
export const LeaseLeasesResponse: Compact = /* @__PURE__ */ compact('header:m1 leases:m*2', () => [ResponseHeader, LeaseStatus]);
export const Member: Compact = /* @__PURE__ */ compact('ID:L1 name:s2 peerURLs:s*3 clientURLs:s*4 isLearner:o5');
export const MemberAddRequest: Compact = /* @__PURE__ */ compact('peerURLs:s*1 isLearner:o2');
export const MemberAddResponse: Compact = /* @__PURE__ */ compact('header:m1 member:m2 members:m*3', () => [ResponseHeader, Member, Member]);
export const MemberRemoveRequest: Compact = /* @__PURE__ */ compact('ID:L1');
export const MemberRemoveResponse: Compact = /* @__PURE__ */ compact('header:m1 members:m*2', () => [ResponseHeader, Member]);
export const MemberUpdateRequest: Compact = /* @__PURE__ */ compact('ID:L1 peerURLs:s*2');
export const MemberUpdateResponse: Compact = /* @__PURE__ */ compact('header:m1 members:m*2', () => [ResponseHeader, Member]);
export const MemberListRequest: Compact = /* @__PURE__ */ compact('linearizable:o1');
export const MemberListResponse: Compact = /* @__PURE__ */ compact('header:m1 members:m*2', () => [ResponseHeader, Member]);
export const MemberPromoteRequest: Compact = /* @__PURE__ */ compact('ID:L1');
export const MemberPromoteResponse: Compact = /* @__PURE__ */ compact('header:m1 members:m*2', () => [ResponseHeader, Member]);
export const DefragmentRequest: Compact = /* @__PURE__ */ compact('');
export const DefragmentResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const MoveLeaderRequest: Compact = /* @__PURE__ */ compact('targetID:L1');
export const MoveLeaderResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AlarmRequest: Compact = /* @__PURE__ */ compact('action:i1 memberID:L2 alarm:i3');
export const AlarmMember: Compact = /* @__PURE__ */ compact('memberID:L1 alarm:i2');
export const AlarmResponse: Compact = /* @__PURE__ */ compact('header:m1 alarms:m*2', () => [ResponseHeader, AlarmMember]);
export const DowngradeRequest: Compact = /* @__PURE__ */ compact('action:i1 version:s2');
export const DowngradeResponse: Compact = /* @__PURE__ */ compact('header:m1 version:s2', () => [ResponseHeader]);
export const DowngradeVersionTestRequest: Compact = /* @__PURE__ */ compact('ver:s1');
export const StatusRequest: Compact = /* @__PURE__ */ compact('');
export const StatusResponse: Compact = /* @__PURE__ */ compact('header:m1 version:s2 dbSize:n3 leader:L4 raftIndex:N5 raftTerm:N6 raftAppliedIndex:N7 errors:s*8 dbSizeInUse:n9 isLearner:o10 storageVersion:s11 dbSizeQuota:n12 downgradeInfo:m13', () => [ResponseHeader, DowngradeInfo]);
export const DowngradeInfo: Compact = /* @__PURE__ */ compact('enabled:o1 targetVersion:s2');
export const AuthEnableRequest: Compact = /* @__PURE__ */ compact('');
export const AuthDisableRequest: Compact = /* @__PURE__ */ compact('');
export const AuthStatusRequest: Compact = /* @__PURE__ */ compact('');
export const AuthenticateRequest: Compact = /* @__PURE__ */ compact('name:s1 password:s2');
export const AuthUserAddRequest: Compact = /* @__PURE__ */ compact('name:s1 password:s2 options:m3 hashedPassword:s4', () => [UserAddOptions]);
export const AuthUserGetRequest: Compact = /* @__PURE__ */ compact('name:s1');
export const AuthUserDeleteRequest: Compact = /* @__PURE__ */ compact('name:s1');
export const AuthUserChangePasswordRequest: Compact = /* @__PURE__ */ compact('name:s1 password:s2 hashedPassword:s3');
export const AuthUserGrantRoleRequest: Compact = /* @__PURE__ */ compact('user:s1 role:s2');
export const AuthUserRevokeRoleRequest: Compact = /* @__PURE__ */ compact('name:s1 role:s2');
export const AuthRoleAddRequest: Compact = /* @__PURE__ */ compact('name:s1');
export const AuthRoleGetRequest: Compact = /* @__PURE__ */ compact('role:s1');
export const AuthUserListRequest: Compact = /* @__PURE__ */ compact('');
export const AuthRoleListRequest: Compact = /* @__PURE__ */ compact('');
export const AuthRoleDeleteRequest: Compact = /* @__PURE__ */ compact('role:s1');
export const AuthRoleGrantPermissionRequest: Compact = /* @__PURE__ */ compact('name:s1 perm:m2', () => [Permission]);
export const AuthRoleRevokePermissionRequest: Compact = /* @__PURE__ */ compact('role:s1 key:b2 rangeEnd:b3');
export const AuthEnableResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthDisableResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthStatusResponse: Compact = /* @__PURE__ */ compact('header:m1 enabled:o2 authRevision:N3', () => [ResponseHeader]);
export const AuthenticateResponse: Compact = /* @__PURE__ */ compact('header:m1 token:s2', () => [ResponseHeader]);
export const AuthUserAddResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthUserGetResponse: Compact = /* @__PURE__ */ compact('header:m1 roles:s*2', () => [ResponseHeader]);
export const AuthUserDeleteResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthUserChangePasswordResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthUserGrantRoleResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthUserRevokeRoleResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthRoleAddResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthRoleGetResponse: Compact = /* @__PURE__ */ compact('header:m1 perm:m*2', () => [ResponseHeader, Permission]);
export const AuthRoleListResponse: Compact = /* @__PURE__ */ compact('header:m1 roles:s*2', () => [ResponseHeader]);
export const AuthUserListResponse: Compact = /* @__PURE__ */ compact('header:m1 users:s*2', () => [ResponseHeader]);
export const AuthRoleDeleteResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthRoleGrantPermissionResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const AuthRoleRevokePermissionResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const RangeStreamResponse: Compact = /* @__PURE__ */ compact('rangeResponse:m1 readRevision:n20001', () => [RangeResponse]);
