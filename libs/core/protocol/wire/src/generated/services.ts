// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  describeMethod,
} from '../protobuf/codec.js';
import {
  ChangesSinceRequest,
  ChangesSinceResponse,
  ImportRequest,
  ImportResponse,
  ImportStateRequest,
  SessionCloseRequest,
  SessionCloseResponse,
  SessionOpenRequest,
  SessionOpenResponse,
  TokenFetchRequest,
  TokenFetchResponse,
  TokenRenewRequest,
  TokenRenewResponse,
  V2Request,
  V2Response,
  V2StatsRequest,
  V2StatsResponse,
} from './conclave.js';
import {
  CampaignRequest,
  CampaignResponse,
  LeaderRequest,
  LeaderResponse,
  ProclaimRequest,
  ProclaimResponse,
  ResignRequest,
  ResignResponse,
} from './election.js';
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListRequest,
  HealthListResponse,
} from './health.js';
import {
  ArchivePiece,
  ArchiveRangesResponse,
  AuthorsRequest,
  AuthorsResponse,
  BackupPiece,
  BackupRequest,
  BackupsRequest,
  BackupsResponse,
  ChangesRequest,
  ChangesResponse,
  EventsRequest,
  EventsResponse,
  GatewaysRequest,
  GatewaysResponse,
  LeasesRequest,
  LeasesResponse,
  LocksRequest,
  LocksResponse,
  MomentsRequest,
  MomentsResponse,
  ReadArchiveRequest,
  ReadBackupRequest,
  ReportRequest,
  ReportResponse,
  SlowRequest,
  SlowResponse,
  TopRequest,
  TopResponse,
  TreeRequest,
  TreeResponse,
} from './insight.js';
import {
  AlarmRequest,
  AlarmResponse,
  AuthDisableRequest,
  AuthDisableResponse,
  AuthEnableRequest,
  AuthEnableResponse,
  AuthRoleAddRequest,
  AuthRoleAddResponse,
  AuthRoleDeleteRequest,
  AuthRoleDeleteResponse,
  AuthRoleGetRequest,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleGrantPermissionResponse,
  AuthRoleListRequest,
  AuthRoleListResponse,
  AuthRoleRevokePermissionRequest,
  AuthRoleRevokePermissionResponse,
  AuthStatusRequest,
  AuthStatusResponse,
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse,
  AuthUserDeleteRequest,
  AuthUserDeleteResponse,
  AuthUserGetRequest,
  AuthUserGetResponse,
  AuthUserGrantRoleRequest,
  AuthUserGrantRoleResponse,
  AuthUserListRequest,
  AuthUserListResponse,
  AuthUserRevokeRoleRequest,
  AuthUserRevokeRoleResponse,
  AuthenticateRequest,
  AuthenticateResponse,
  CompactionRequest,
  CompactionResponse,
  DefragmentRequest,
  DefragmentResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesRequest,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  SnapshotRequest,
  SnapshotResponse,
  StatusRequest,
  StatusResponse,
  TxnRequest,
  TxnResponse,
  WatchRequest,
  WatchResponse,
} from './rpc.js';
import {
  LockRequest,
  LockResponse,
  UnlockRequest,
  UnlockResponse,
} from './lock.js';
import {
  QuotaListRequest,
  QuotaListResponse,
  QuotaRemoveRequest,
  QuotaRemoveResponse,
  QuotaSetRequest,
  QuotaSetResponse,
} from './quota.js';
import {
  RevokeCertificatesRequest,
  RevokeCertificatesResponse,
} from './revocation.js';
import {
  FinalizeUpgradeRequest,
  FinalizeUpgradeResponse,
  HoldUpgradeRequest,
  HoldUpgradeResponse,
} from './upgrade.js';

/** Methods of `conclave.Session`. */
export const SessionService = {
  open: /* @__PURE__ */ describeMethod('/conclave.Session/Open', SessionOpenRequest, SessionOpenResponse, 'none'),
  close: /* @__PURE__ */ describeMethod('/conclave.Session/Close', SessionCloseRequest, SessionCloseResponse, 'none'),
} as const;

/** Methods of `conclave.Changes`. */
export const ChangesService = {
  since: /* @__PURE__ */ describeMethod('/conclave.Changes/Since', ChangesSinceRequest, ChangesSinceResponse, 'none'),
} as const;

/** Methods of `conclave.Tokens`. */
export const TokensService = {
  renew: /* @__PURE__ */ describeMethod('/conclave.Tokens/Renew', TokenRenewRequest, TokenRenewResponse, 'none'),
  fetch: /* @__PURE__ */ describeMethod('/conclave.Tokens/Fetch', TokenFetchRequest, TokenFetchResponse, 'none'),
} as const;

/** Methods of `conclave.V2`. */
export const V2Service = {
  do: /* @__PURE__ */ describeMethod('/conclave.V2/Do', V2Request, V2Response, 'none'),
  wait: /* @__PURE__ */ describeMethod('/conclave.V2/Wait', V2Request, V2Response, 'server'),
  stats: /* @__PURE__ */ describeMethod('/conclave.V2/Stats', V2StatsRequest, V2StatsResponse, 'none'),
} as const;

/** Methods of `conclave.Import`. */
export const ImportService = {
  step: /* @__PURE__ */ describeMethod('/conclave.Import/Step', ImportRequest, ImportResponse, 'none'),
  state: /* @__PURE__ */ describeMethod('/conclave.Import/State', ImportStateRequest, ImportResponse, 'none'),
} as const;

/** Methods of `v3electionpb.Election`. */
export const ElectionService = {
  campaign: /* @__PURE__ */ describeMethod('/v3electionpb.Election/Campaign', CampaignRequest, CampaignResponse, 'none', '/v3/election/campaign'),
  proclaim: /* @__PURE__ */ describeMethod('/v3electionpb.Election/Proclaim', ProclaimRequest, ProclaimResponse, 'none', '/v3/election/proclaim'),
  leader: /* @__PURE__ */ describeMethod('/v3electionpb.Election/Leader', LeaderRequest, LeaderResponse, 'none', '/v3/election/leader'),
  observe: /* @__PURE__ */ describeMethod('/v3electionpb.Election/Observe', LeaderRequest, LeaderResponse, 'server', '/v3/election/observe'),
  resign: /* @__PURE__ */ describeMethod('/v3electionpb.Election/Resign', ResignRequest, ResignResponse, 'none', '/v3/election/resign'),
} as const;

/** Methods of `grpc.health.v1.Health`. */
export const HealthService = {
  check: /* @__PURE__ */ describeMethod('/grpc.health.v1.Health/Check', HealthCheckRequest, HealthCheckResponse, 'none'),
  list: /* @__PURE__ */ describeMethod('/grpc.health.v1.Health/List', HealthListRequest, HealthListResponse, 'none'),
  watch: /* @__PURE__ */ describeMethod('/grpc.health.v1.Health/Watch', HealthCheckRequest, HealthCheckResponse, 'server'),
} as const;

/** Methods of `conclave.Insight`. */
export const InsightService = {
  tree: /* @__PURE__ */ describeMethod('/conclave.Insight/Tree', TreeRequest, TreeResponse, 'none'),
  authors: /* @__PURE__ */ describeMethod('/conclave.Insight/Authors', AuthorsRequest, AuthorsResponse, 'none'),
  changes: /* @__PURE__ */ describeMethod('/conclave.Insight/Changes', ChangesRequest, ChangesResponse, 'none'),
  moments: /* @__PURE__ */ describeMethod('/conclave.Insight/Moments', MomentsRequest, MomentsResponse, 'none'),
  report: /* @__PURE__ */ describeMethod('/conclave.Insight/Report', ReportRequest, ReportResponse, 'none'),
  top: /* @__PURE__ */ describeMethod('/conclave.Insight/Top', TopRequest, TopResponse, 'none'),
  slow: /* @__PURE__ */ describeMethod('/conclave.Insight/Slow', SlowRequest, SlowResponse, 'none'),
  backups: /* @__PURE__ */ describeMethod('/conclave.Insight/Backups', BackupsRequest, BackupsResponse, 'none'),
  takeBackup: /* @__PURE__ */ describeMethod('/conclave.Insight/TakeBackup', BackupsRequest, BackupsResponse, 'none'),
  checkBackup: /* @__PURE__ */ describeMethod('/conclave.Insight/CheckBackup', BackupRequest, BackupsResponse, 'none'),
  readBackup: /* @__PURE__ */ describeMethod('/conclave.Insight/ReadBackup', ReadBackupRequest, BackupPiece, 'none'),
  archiveRanges: /* @__PURE__ */ describeMethod('/conclave.Insight/ArchiveRanges', BackupsRequest, ArchiveRangesResponse, 'none'),
  readArchive: /* @__PURE__ */ describeMethod('/conclave.Insight/ReadArchive', ReadArchiveRequest, ArchivePiece, 'none'),
  moveLeader: /* @__PURE__ */ describeMethod('/conclave.Insight/MoveLeader', MoveLeaderRequest, MoveLeaderResponse, 'none'),
  leases: /* @__PURE__ */ describeMethod('/conclave.Insight/Leases', LeasesRequest, LeasesResponse, 'none'),
  locks: /* @__PURE__ */ describeMethod('/conclave.Insight/Locks', LocksRequest, LocksResponse, 'none'),
  events: /* @__PURE__ */ describeMethod('/conclave.Insight/Events', EventsRequest, EventsResponse, 'none'),
  gateways: /* @__PURE__ */ describeMethod('/conclave.Insight/Gateways', GatewaysRequest, GatewaysResponse, 'none'),
} as const;

/** Methods of `v3lockpb.Lock`. */
export const LockService = {
  lock: /* @__PURE__ */ describeMethod('/v3lockpb.Lock/Lock', LockRequest, LockResponse, 'none', '/v3/lock/lock'),
  unlock: /* @__PURE__ */ describeMethod('/v3lockpb.Lock/Unlock', UnlockRequest, UnlockResponse, 'none', '/v3/lock/unlock'),
} as const;

/** Methods of `conclave.Quota`. */
export const QuotaService = {
  set: /* @__PURE__ */ describeMethod('/conclave.Quota/Set', QuotaSetRequest, QuotaSetResponse, 'none'),
  remove: /* @__PURE__ */ describeMethod('/conclave.Quota/Remove', QuotaRemoveRequest, QuotaRemoveResponse, 'none'),
  list: /* @__PURE__ */ describeMethod('/conclave.Quota/List', QuotaListRequest, QuotaListResponse, 'none'),
} as const;

/** Methods of `conclave.Certificates`. */
export const CertificatesService = {
  revoke: /* @__PURE__ */ describeMethod('/conclave.Certificates/Revoke', RevokeCertificatesRequest, RevokeCertificatesResponse, 'none'),
} as const;

/** Methods of `etcdserverpb.KV`. */
export const KvService = {
  range: /* @__PURE__ */ describeMethod('/etcdserverpb.KV/Range', RangeRequest, RangeResponse, 'none', '/v3/kv/range'),
  rangeStream: /* @__PURE__ */ describeMethod('/etcdserverpb.KV/RangeStream', RangeRequest, RangeStreamResponse, 'server'),
  put: /* @__PURE__ */ describeMethod('/etcdserverpb.KV/Put', PutRequest, PutResponse, 'none', '/v3/kv/put'),
  deleteRange: /* @__PURE__ */ describeMethod('/etcdserverpb.KV/DeleteRange', DeleteRangeRequest, DeleteRangeResponse, 'none', '/v3/kv/deleterange'),
  txn: /* @__PURE__ */ describeMethod('/etcdserverpb.KV/Txn', TxnRequest, TxnResponse, 'none', '/v3/kv/txn'),
  compact: /* @__PURE__ */ describeMethod('/etcdserverpb.KV/Compact', CompactionRequest, CompactionResponse, 'none', '/v3/kv/compaction'),
} as const;

/** Methods of `etcdserverpb.Watch`. */
export const WatchService = {
  watch: /* @__PURE__ */ describeMethod('/etcdserverpb.Watch/Watch', WatchRequest, WatchResponse, 'both', '/v3/watch'),
} as const;

/** Methods of `etcdserverpb.Lease`. */
export const LeaseService = {
  leaseGrant: /* @__PURE__ */ describeMethod('/etcdserverpb.Lease/LeaseGrant', LeaseGrantRequest, LeaseGrantResponse, 'none', '/v3/lease/grant'),
  leaseRevoke: /* @__PURE__ */ describeMethod('/etcdserverpb.Lease/LeaseRevoke', LeaseRevokeRequest, LeaseRevokeResponse, 'none', '/v3/lease/revoke', '/v3/kv/lease/revoke'),
  leaseKeepAlive: /* @__PURE__ */ describeMethod('/etcdserverpb.Lease/LeaseKeepAlive', LeaseKeepAliveRequest, LeaseKeepAliveResponse, 'both', '/v3/lease/keepalive'),
  leaseTimeToLive: /* @__PURE__ */ describeMethod('/etcdserverpb.Lease/LeaseTimeToLive', LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, 'none', '/v3/lease/timetolive', '/v3/kv/lease/timetolive'),
  leaseLeases: /* @__PURE__ */ describeMethod('/etcdserverpb.Lease/LeaseLeases', LeaseLeasesRequest, LeaseLeasesResponse, 'none', '/v3/lease/leases', '/v3/kv/lease/leases'),
} as const;

/** Methods of `etcdserverpb.Cluster`. */
export const ClusterService = {
  memberAdd: /* @__PURE__ */ describeMethod('/etcdserverpb.Cluster/MemberAdd', MemberAddRequest, MemberAddResponse, 'none', '/v3/cluster/member/add'),
  memberRemove: /* @__PURE__ */ describeMethod('/etcdserverpb.Cluster/MemberRemove', MemberRemoveRequest, MemberRemoveResponse, 'none', '/v3/cluster/member/remove'),
  memberUpdate: /* @__PURE__ */ describeMethod('/etcdserverpb.Cluster/MemberUpdate', MemberUpdateRequest, MemberUpdateResponse, 'none', '/v3/cluster/member/update'),
  memberList: /* @__PURE__ */ describeMethod('/etcdserverpb.Cluster/MemberList', MemberListRequest, MemberListResponse, 'none', '/v3/cluster/member/list'),
  memberPromote: /* @__PURE__ */ describeMethod('/etcdserverpb.Cluster/MemberPromote', MemberPromoteRequest, MemberPromoteResponse, 'none', '/v3/cluster/member/promote'),
} as const;

/** Methods of `etcdserverpb.Maintenance`. */
export const MaintenanceService = {
  alarm: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/Alarm', AlarmRequest, AlarmResponse, 'none', '/v3/maintenance/alarm'),
  status: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/Status', StatusRequest, StatusResponse, 'none', '/v3/maintenance/status'),
  defragment: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/Defragment', DefragmentRequest, DefragmentResponse, 'none', '/v3/maintenance/defragment'),
  hash: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/Hash', HashRequest, HashResponse, 'none', '/v3/maintenance/hash'),
  hashKV: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/HashKV', HashKVRequest, HashKVResponse, 'none', '/v3/maintenance/hashkv'),
  snapshot: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/Snapshot', SnapshotRequest, SnapshotResponse, 'server', '/v3/maintenance/snapshot'),
  moveLeader: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/MoveLeader', MoveLeaderRequest, MoveLeaderResponse, 'none', '/v3/maintenance/transfer-leadership'),
  downgrade: /* @__PURE__ */ describeMethod('/etcdserverpb.Maintenance/Downgrade', DowngradeRequest, DowngradeResponse, 'none', '/v3/maintenance/downgrade'),
} as const;

/** Methods of `etcdserverpb.Auth`. */
export const AuthService = {
  authEnable: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/AuthEnable', AuthEnableRequest, AuthEnableResponse, 'none', '/v3/auth/enable'),
  authDisable: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/AuthDisable', AuthDisableRequest, AuthDisableResponse, 'none', '/v3/auth/disable'),
  authStatus: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/AuthStatus', AuthStatusRequest, AuthStatusResponse, 'none', '/v3/auth/status'),
  authenticate: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/Authenticate', AuthenticateRequest, AuthenticateResponse, 'none', '/v3/auth/authenticate'),
  userAdd: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/UserAdd', AuthUserAddRequest, AuthUserAddResponse, 'none', '/v3/auth/user/add'),
  userGet: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/UserGet', AuthUserGetRequest, AuthUserGetResponse, 'none', '/v3/auth/user/get'),
  userList: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/UserList', AuthUserListRequest, AuthUserListResponse, 'none', '/v3/auth/user/list'),
  userDelete: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/UserDelete', AuthUserDeleteRequest, AuthUserDeleteResponse, 'none', '/v3/auth/user/delete'),
  userChangePassword: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/UserChangePassword', AuthUserChangePasswordRequest, AuthUserChangePasswordResponse, 'none', '/v3/auth/user/changepw'),
  userGrantRole: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/UserGrantRole', AuthUserGrantRoleRequest, AuthUserGrantRoleResponse, 'none', '/v3/auth/user/grant'),
  userRevokeRole: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/UserRevokeRole', AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse, 'none', '/v3/auth/user/revoke'),
  roleAdd: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/RoleAdd', AuthRoleAddRequest, AuthRoleAddResponse, 'none', '/v3/auth/role/add'),
  roleGet: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/RoleGet', AuthRoleGetRequest, AuthRoleGetResponse, 'none', '/v3/auth/role/get'),
  roleList: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/RoleList', AuthRoleListRequest, AuthRoleListResponse, 'none', '/v3/auth/role/list'),
  roleDelete: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/RoleDelete', AuthRoleDeleteRequest, AuthRoleDeleteResponse, 'none', '/v3/auth/role/delete'),
  roleGrantPermission: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/RoleGrantPermission', AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse, 'none', '/v3/auth/role/grant'),
  roleRevokePermission: /* @__PURE__ */ describeMethod('/etcdserverpb.Auth/RoleRevokePermission', AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse, 'none', '/v3/auth/role/revoke'),
} as const;

/** Methods of `conclave.Upgrade`. */
export const UpgradeService = {
  finalize: /* @__PURE__ */ describeMethod('/conclave.Upgrade/Finalize', FinalizeUpgradeRequest, FinalizeUpgradeResponse, 'none'),
  hold: /* @__PURE__ */ describeMethod('/conclave.Upgrade/Hold', HoldUpgradeRequest, HoldUpgradeResponse, 'none'),
} as const;
