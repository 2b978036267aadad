// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';
import {
  AlarmMember,
  ResponseHeader,
  StatusResponse,
} from './rpc.js';

/** `conclave.ClusterEventType`. Unknown values are kept, hence any number. */
export const ClusterEventType = {
  STARTED: 0,
  STOPPED: 1,
  LEADER_ELECTED: 2,
  MEMBER_ADDED: 3,
  MEMBER_PROMOTED: 4,
  MEMBER_UPDATED: 5,
  MEMBER_REMOVED: 6,
} as const;
export type ClusterEventType = number;

/** `conclave.TreeRequest` */
export interface TreeRequest {
  prefix: Uint8Array;
  delimiter: string;
  revision: number;
  offset: number;
  from: Uint8Array;
  limit: number;
  glob: Uint8Array;
  early: boolean;
}
export const TreeRequest: Codec<TreeRequest> = /* @__PURE__ */ tableCodec('conclave.TreeRequest', 'prefix:b1 delimiter:s2 revision:n3 offset:N4 from:b5 limit:u6 glob:b7 early:o8');

/** `conclave.TreeRow` */
export interface TreeRow {
  name: Uint8Array;
  keys: number;
  modRevision: number;
  createRevision: number;
  version: number;
}
export const TreeRow: Codec<TreeRow> = /* @__PURE__ */ tableCodec('conclave.TreeRow', 'name:b1 keys:N2 modRevision:n3 createRevision:n4 version:n5');

/** `conclave.TreeResponse` */
export interface TreeResponse {
  header: ResponseHeader | null;
  revision: number;
  rows: TreeRow[];
  offset: number;
  rowCount: number;
  keyCount: number;
  hidesSome: boolean;
  counting: boolean;
}
export const TreeResponse: Codec<TreeResponse> = /* @__PURE__ */ tableCodec('conclave.TreeResponse', 'header:m1 revision:n2 rows:m*3 offset:N4 rowCount:N5 keyCount:N6 hidesSome:o7 counting:o8', () => [ResponseHeader, TreeRow]);

/** `conclave.AuthorsRequest` */
export interface AuthorsRequest {
  key: Uint8Array;
  revisions: number[];
  maxRevision: number;
  limit: number;
}
export const AuthorsRequest: Codec<AuthorsRequest> = /* @__PURE__ */ tableCodec('conclave.AuthorsRequest', 'key:b1 revisions:n*2 maxRevision:n3 limit:u4');

/** `conclave.Author` */
export interface Author {
  revision: number;
  timeMs: number;
  user: string;
  address: string;
  method: string;
  gateway: string;
  deleted: boolean;
  version: number;
}
export const Author: Codec<Author> = /* @__PURE__ */ tableCodec('conclave.Author', 'revision:n1 timeMs:n2 user:s3 address:s4 method:s5 gateway:s6 deleted:o7 version:n8');

/** `conclave.AuthorsResponse` */
export interface AuthorsResponse {
  header: ResponseHeader | null;
  authors: Author[];
  sinceMs: number;
  more: boolean;
  compactRevision: number;
  partial: boolean;
}
export const AuthorsResponse: Codec<AuthorsResponse> = /* @__PURE__ */ tableCodec('conclave.AuthorsResponse', 'header:m1 authors:m*2 sinceMs:n3 more:o4 compactRevision:n5 partial:o6', () => [ResponseHeader, Author]);

/** `conclave.ChangesRequest` */
export interface ChangesRequest {
  prefix: Uint8Array;
  fromRevision: number;
  toRevision: number;
  from: Uint8Array;
  limit: number;
}
export const ChangesRequest: Codec<ChangesRequest> = /* @__PURE__ */ tableCodec('conclave.ChangesRequest', 'prefix:b1 fromRevision:n2 toRevision:n3 from:b4 limit:u5');

/** `conclave.KeyChange` */
export interface KeyChange {
  key: Uint8Array;
  fromRevision: number;
  toRevision: number;
  recreated: boolean;
}
export const KeyChange: Codec<KeyChange> = /* @__PURE__ */ tableCodec('conclave.KeyChange', 'key:b1 fromRevision:n2 toRevision:n3 recreated:o4');

/** `conclave.ChangesResponse` */
export interface ChangesResponse {
  header: ResponseHeader | null;
  changes: KeyChange[];
  next: Uint8Array;
  toRevision: number;
  hidesSome: boolean;
}
export const ChangesResponse: Codec<ChangesResponse> = /* @__PURE__ */ tableCodec('conclave.ChangesResponse', 'header:m1 changes:m*2 next:b3 toRevision:n4 hidesSome:o5', () => [ResponseHeader, KeyChange]);

/** `conclave.MomentsRequest` */
export interface MomentsRequest {
  minRevision: number;
  maxRevision: number;
  limit: number;
}
export const MomentsRequest: Codec<MomentsRequest> = /* @__PURE__ */ tableCodec('conclave.MomentsRequest', 'minRevision:n1 maxRevision:n2 limit:u3');

/** `conclave.Moment` */
export interface Moment {
  revision: number;
  timeMs: number;
  skipped: number;
}
export const Moment: Codec<Moment> = /* @__PURE__ */ tableCodec('conclave.Moment', 'revision:n1 timeMs:n2 skipped:n3');

/** `conclave.MomentsResponse` */
export interface MomentsResponse {
  header: ResponseHeader | null;
  moments: Moment[];
  compactRevision: number;
}
export const MomentsResponse: Codec<MomentsResponse> = /* @__PURE__ */ tableCodec('conclave.MomentsResponse', 'header:m1 moments:m*2 compactRevision:n3', () => [ResponseHeader, Moment]);

/** `conclave.ReportRequest` */
export interface ReportRequest {
  memberID: bigint;
  metrics: string[];
  loadSinceMs: number;
}
export const ReportRequest: Codec<ReportRequest> = /* @__PURE__ */ tableCodec('conclave.ReportRequest', 'memberID:L1 metrics:s*2 loadSinceMs:n3');

/** `conclave.LoadSample` */
export interface LoadSample {
  timeMs: number;
  durationMs: number;
  reads: number[];
  writes: number[];
  syncs: number[];
}
export const LoadSample: Codec<LoadSample> = /* @__PURE__ */ tableCodec('conclave.LoadSample', 'timeMs:n1 durationMs:u2 reads:i*3 writes:i*4 syncs:i*5');

/** `conclave.LoadHistory` */
export interface LoadHistory {
  intervalMs: number;
  startMs: number;
  endMs: number;
  requestBoundsUs: number[];
  syncBoundsUs: number[];
  samples: LoadSample[];
}
export const LoadHistory: Codec<LoadHistory> = /* @__PURE__ */ tableCodec('conclave.LoadHistory', 'intervalMs:u1 startMs:n2 endMs:n3 requestBoundsUs:i*4 syncBoundsUs:i*5 samples:m*6', () => [LoadSample]);

/** `conclave.ReportResponse` */
export interface ReportResponse {
  header: ResponseHeader | null;
  metrics: string;
  vars: string;
  version: string;
  startedMs: number;
  diskFreeBytes: number;
  diskTotalBytes: number;
  caller: string;
  connected: bigint[];
  callerIsAdmin: boolean;
  wantsCertificate: boolean;
  nowMs: number;
  status: StatusResponse | null;
  certificateUser: string;
  alarms: AlarmMember[];
  load: LoadHistory | null;
}
export const ReportResponse: Codec<ReportResponse> = /* @__PURE__ */ tableCodec('conclave.ReportResponse', 'header:m1 metrics:s2 vars:s3 version:s4 startedMs:n5 diskFreeBytes:n6 diskTotalBytes:n7 caller:s8 connected:L*9 callerIsAdmin:o10 wantsCertificate:o11 nowMs:n12 status:m13 certificateUser:s14 alarms:m*15 load:m16', () => [ResponseHeader, StatusResponse, AlarmMember, LoadHistory]);

/** `conclave.TopRequest` */
export interface TopRequest {
  memberID: bigint;
  depth: number;
  limit: number;
}
export const TopRequest: Codec<TopRequest> = /* @__PURE__ */ tableCodec('conclave.TopRequest', 'memberID:L1 depth:u2 limit:u3');

/** `conclave.TopResponse` */
export interface TopResponse {
  json: string;
  countedMs: number;
}
export const TopResponse: Codec<TopResponse> = /* @__PURE__ */ tableCodec('conclave.TopResponse', 'json:s1 countedMs:N2');

/** `conclave.SlowRequest` */
export interface SlowRequest {
  memberID: bigint;
  minTimeMs: number;
  maxTimeMs: number;
  limit: number;
}
export const SlowRequest: Codec<SlowRequest> = /* @__PURE__ */ tableCodec('conclave.SlowRequest', 'memberID:L1 minTimeMs:n2 maxTimeMs:n3 limit:u4');

/** `conclave.SlowCall` */
export interface SlowCall {
  timeMs: number;
  method: string;
  key: Uint8Array;
  user: string;
  address: string;
  requestBytes: number;
  answerBytes: number;
  code: number;
  tookUs: number;
  phases: SlowPhase[];
  rangeEnd: Uint8Array;
  stalledUs: number;
  stalledBeforeUs: number;
}
export const SlowCall: Codec<SlowCall> = /* @__PURE__ */ tableCodec('conclave.SlowCall', 'timeMs:n1 method:s2 key:b3 user:s4 address:s5 requestBytes:N6 answerBytes:N7 code:u8 tookUs:N9 phases:m*10 rangeEnd:b11 stalledUs:N12 stalledBeforeUs:N13', () => [SlowPhase]);

/** `conclave.SlowPhase` */
export interface SlowPhase {
  name: string;
  fromUs: number;
  tookUs: number;
}
export const SlowPhase: Codec<SlowPhase> = /* @__PURE__ */ tableCodec('conclave.SlowPhase', 'name:s1 fromUs:N2 tookUs:N3');

/** `conclave.SlowResponse` */
export interface SlowResponse {
  header: ResponseHeader | null;
  calls: SlowCall[];
  sinceMs: number;
}
export const SlowResponse: Codec<SlowResponse> = /* @__PURE__ */ tableCodec('conclave.SlowResponse', 'header:m1 calls:m*2 sinceMs:n3', () => [ResponseHeader, SlowCall]);

/** `conclave.BackupsRequest` */
export interface BackupsRequest {
  memberID: bigint;
}
export const BackupsRequest: Codec<BackupsRequest> = /* @__PURE__ */ tableCodec('conclave.BackupsRequest', 'memberID:L1');

/** `conclave.BackupRequest` */
export interface BackupRequest {
  memberID: bigint;
  name: string;
}
export const BackupRequest: Codec<BackupRequest> = /* @__PURE__ */ tableCodec('conclave.BackupRequest', 'memberID:L1 name:s2');

/** `conclave.ReadBackupRequest` */
export interface ReadBackupRequest {
  memberID: bigint;
  name: string;
  offset: number;
}
export const ReadBackupRequest: Codec<ReadBackupRequest> = /* @__PURE__ */ tableCodec('conclave.ReadBackupRequest', 'memberID:L1 name:s2 offset:N3');

/** `conclave.BackupCheck` */
export interface BackupCheck {
  timeMs: number;
  fault: string;
  versions: number;
}
export const BackupCheck: Codec<BackupCheck> = /* @__PURE__ */ tableCodec('conclave.BackupCheck', 'timeMs:n1 fault:s2 versions:N3');

/** `conclave.Backup` */
export interface Backup {
  name: string;
  bytes: number;
  timeMs: number;
  revision: number;
  check: BackupCheck | null;
}
export const Backup: Codec<Backup> = /* @__PURE__ */ tableCodec('conclave.Backup', 'name:s1 bytes:N2 timeMs:n3 revision:n4 check:m5', () => [BackupCheck]);

/** `conclave.BackupWork` */
export interface BackupWork {
  name: string;
  startedMs: number;
  doneBytes: number;
  totalBytes: number;
}
export const BackupWork: Codec<BackupWork> = /* @__PURE__ */ tableCodec('conclave.BackupWork', 'name:s1 startedMs:n2 doneBytes:N3 totalBytes:N4');

/** `conclave.BackupsResponse` */
export interface BackupsResponse {
  directory: string;
  backups: Backup[];
  intervalMs: number;
  retention: number;
  taking: BackupWork | null;
  checking: BackupWork | null;
  fault: string;
  faultMs: number;
  otherBackups: Backup[];
}
export const BackupsResponse: Codec<BackupsResponse> = /* @__PURE__ */ tableCodec('conclave.BackupsResponse', 'directory:s1 backups:m*2 intervalMs:N3 retention:u4 taking:m5 checking:m6 fault:s7 faultMs:n8 otherBackups:m*9', () => [Backup, BackupWork, BackupWork, Backup]);

/** `conclave.BackupPiece` */
export interface BackupPiece {
  bytes: Uint8Array;
  totalBytes: number;
}
export const BackupPiece: Codec<BackupPiece> = /* @__PURE__ */ tableCodec('conclave.BackupPiece', 'bytes:b1 totalBytes:N2');

/** `conclave.ArchiveRange` */
export interface ArchiveRange {
  timeline: number;
  isOwn: boolean;
  firstRevision: number;
  firstMs: number;
  lastRevision: number;
  lastMs: number;
}
export const ArchiveRange: Codec<ArchiveRange> = /* @__PURE__ */ tableCodec('conclave.ArchiveRange', 'timeline:u1 isOwn:o2 firstRevision:n3 firstMs:n4 lastRevision:n5 lastMs:n6');

/** `conclave.ArchiveRangesResponse` */
export interface ArchiveRangesResponse {
  listedMs: number;
  ranges: ArchiveRange[];
  problems: string[];
}
export const ArchiveRangesResponse: Codec<ArchiveRangesResponse> = /* @__PURE__ */ tableCodec('conclave.ArchiveRangesResponse', 'listedMs:n1 ranges:m*2 problems:s*3', () => [ArchiveRange]);

/** `conclave.ReadArchiveRequest` */
export interface ReadArchiveRequest {
  memberID: bigint;
  prefix: Uint8Array;
  revision: number;
  offset: number;
}
export const ReadArchiveRequest: Codec<ReadArchiveRequest> = /* @__PURE__ */ tableCodec('conclave.ReadArchiveRequest', 'memberID:L1 prefix:b2 revision:n3 offset:N4');

/** `conclave.ArchivePiece` */
export interface ArchivePiece {
  memberID: bigint;
  isReady: boolean;
  bytes: Uint8Array;
}
export const ArchivePiece: Codec<ArchivePiece> = /* @__PURE__ */ tableCodec('conclave.ArchivePiece', 'memberID:L1 isReady:o2 bytes:b3');

/** `conclave.LeasesRequest` */
export interface LeasesRequest {
  find: Uint8Array;
  limit: number;
}
export const LeasesRequest: Codec<LeasesRequest> = /* @__PURE__ */ tableCodec('conclave.LeasesRequest', 'find:b1 limit:u2');

/** `conclave.LeaseRow` */
export interface LeaseRow {
  lease: bigint;
  grantedTtl: number;
  ttl: number;
  keys: Uint8Array[];
  keyCount: number;
}
export const LeaseRow: Codec<LeaseRow> = /* @__PURE__ */ tableCodec('conclave.LeaseRow', 'lease:l1 grantedTtl:n2 ttl:n3 keys:b*4 keyCount:N5');

/** `conclave.LeasesResponse` */
export interface LeasesResponse {
  header: ResponseHeader | null;
  leases: LeaseRow[];
  more: boolean;
  leaseCount: number;
  hidesSome: boolean;
}
export const LeasesResponse: Codec<LeasesResponse> = /* @__PURE__ */ tableCodec('conclave.LeasesResponse', 'header:m1 leases:m*2 more:o3 leaseCount:N4 hidesSome:o5', () => [ResponseHeader, LeaseRow]);

/** `conclave.LocksRequest` */
export interface LocksRequest {
  find: Uint8Array;
  limit: number;
}
export const LocksRequest: Codec<LocksRequest> = /* @__PURE__ */ tableCodec('conclave.LocksRequest', 'find:b1 limit:u2');

/** `conclave.LockPlace` */
export interface LockPlace {
  key: Uint8Array;
  lease: bigint;
  createRevision: number;
  value: Uint8Array;
  grantedTtl: number;
  ttl: number;
}
export const LockPlace: Codec<LockPlace> = /* @__PURE__ */ tableCodec('conclave.LockPlace', 'key:b1 lease:l2 createRevision:n3 value:b4 grantedTtl:n5 ttl:n6');

/** `conclave.LockQueue` */
export interface LockQueue {
  name: Uint8Array;
  places: LockPlace[];
  placeCount: number;
  maxHolders: number;
}
export const LockQueue: Codec<LockQueue> = /* @__PURE__ */ tableCodec('conclave.LockQueue', 'name:b1 places:m*2 placeCount:N3 maxHolders:u4', () => [LockPlace]);

/** `conclave.LocksResponse` */
export interface LocksResponse {
  header: ResponseHeader | null;
  locks: LockQueue[];
  lockCount: number;
  leaseCount: number;
  hidesSome: boolean;
}
export const LocksResponse: Codec<LocksResponse> = /* @__PURE__ */ tableCodec('conclave.LocksResponse', 'header:m1 locks:m*2 lockCount:N3 leaseCount:N4 hidesSome:o5', () => [ResponseHeader, LockQueue]);

/** `conclave.EventsRequest` */
export interface EventsRequest {
  memberID: bigint;
}
export const EventsRequest: Codec<EventsRequest> = /* @__PURE__ */ tableCodec('conclave.EventsRequest', 'memberID:L1');

/** `conclave.ClusterEvent` */
export interface ClusterEvent {
  timeMs: number;
  type: ClusterEventType;
  memberID: bigint;
  name: string;
  term: number;
  peerURLs: string[];
  isLearner: boolean;
  version: string;
  unclean: boolean;
}
export const ClusterEvent: Codec<ClusterEvent> = /* @__PURE__ */ tableCodec('conclave.ClusterEvent', 'timeMs:n1 type:i2 memberID:L3 name:s4 term:N5 peerURLs:s*6 isLearner:o7 version:s8 unclean:o9');

/** `conclave.EventsResponse` */
export interface EventsResponse {
  header: ResponseHeader | null;
  events: ClusterEvent[];
}
export const EventsResponse: Codec<EventsResponse> = /* @__PURE__ */ tableCodec('conclave.EventsResponse', 'header:m1 events:m*2', () => [ResponseHeader, ClusterEvent]);

/** `conclave.GatewaysRequest` */
export interface GatewaysRequest {
  memberID: bigint;
}
export const GatewaysRequest: Codec<GatewaysRequest> = /* @__PURE__ */ tableCodec('conclave.GatewaysRequest', 'memberID:L1');

/** `conclave.GatewayLink` */
export interface GatewayLink {
  instance: bigint;
  name: string;
  address: string;
  connectedMs: number;
  version: string;
  commit: string;
  ignoresMember: boolean;
  unproven: boolean;
}
export const GatewayLink: Codec<GatewayLink> = /* @__PURE__ */ tableCodec('conclave.GatewayLink', 'instance:L1 name:s2 address:s3 connectedMs:N4 version:s5 commit:s6 ignoresMember:o7 unproven:o8');

/** `conclave.GatewaysResponse` */
export interface GatewaysResponse {
  header: ResponseHeader | null;
  gateways: GatewayLink[];
}
export const GatewaysResponse: Codec<GatewaysResponse> = /* @__PURE__ */ tableCodec('conclave.GatewaysResponse', 'header:m1 gateways:m*2', () => [ResponseHeader, GatewayLink]);
