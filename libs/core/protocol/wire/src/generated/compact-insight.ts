// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  compact,
} from '../protobuf/compact.js';
import {
  AlarmMember,
  ResponseHeader,
  StatusResponse,
} from './compact-rpc.js';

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

export const TreeRequest: Codec<object> = /* @__PURE__ */ compact('prefix:b1 delimiter:s2 revision:n3 offset:N4 from:b5 limit:u6 glob:b7 early:o8');
export const TreeRow: Codec<object> = /* @__PURE__ */ compact('name:b1 keys:N2 modRevision:n3 createRevision:n4 version:n5');
export const TreeResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 revision:n2 rows:m*3 offset:N4 rowCount:N5 keyCount:N6 hidesSome:o7 counting:o8', () => [ResponseHeader, TreeRow]);
export const AuthorsRequest: Codec<object> = /* @__PURE__ */ compact('key:b1 revisions:n*2 maxRevision:n3 limit:u4');
export const Author: Codec<object> = /* @__PURE__ */ compact('revision:n1 timeMs:n2 user:s3 address:s4 method:s5 gateway:s6 deleted:o7 version:n8');
export const AuthorsResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 authors:m*2 sinceMs:n3 more:o4 compactRevision:n5 partial:o6', () => [ResponseHeader, Author]);
export const ChangesRequest: Codec<object> = /* @__PURE__ */ compact('prefix:b1 fromRevision:n2 toRevision:n3 from:b4 limit:u5');
export const KeyChange: Codec<object> = /* @__PURE__ */ compact('key:b1 fromRevision:n2 toRevision:n3 recreated:o4');
export const ChangesResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 changes:m*2 next:b3 toRevision:n4 hidesSome:o5', () => [ResponseHeader, KeyChange]);
export const MomentsRequest: Codec<object> = /* @__PURE__ */ compact('minRevision:n1 maxRevision:n2 limit:u3');
export const Moment: Codec<object> = /* @__PURE__ */ compact('revision:n1 timeMs:n2 skipped:n3');
export const MomentsResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 moments:m*2 compactRevision:n3', () => [ResponseHeader, Moment]);
export const ReportRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1 metrics:s*2 loadSinceMs:n3');
export const LoadSample: Codec<object> = /* @__PURE__ */ compact('timeMs:n1 durationMs:u2 reads:i*3 writes:i*4 syncs:i*5');
export const LoadHistory: Codec<object> = /* @__PURE__ */ compact('intervalMs:u1 startMs:n2 endMs:n3 requestBoundsUs:i*4 syncBoundsUs:i*5 samples:m*6', () => [LoadSample]);
export const ReportResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 metrics:s2 vars:s3 version:s4 startedMs:n5 diskFreeBytes:n6 diskTotalBytes:n7 caller:s8 connected:L*9 callerIsAdmin:o10 wantsCertificate:o11 nowMs:n12 status:m13 certificateUser:s14 alarms:m*15 load:m16', () => [ResponseHeader, StatusResponse, AlarmMember, LoadHistory]);
export const TopRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1 depth:u2 limit:u3');
export const TopResponse: Codec<object> = /* @__PURE__ */ compact('json:s1 countedMs:N2');
export const SlowRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1 minTimeMs:n2 maxTimeMs:n3 limit:u4');
export const SlowCall: Codec<object> = /* @__PURE__ */ compact('timeMs:n1 method:s2 key:b3 user:s4 address:s5 requestBytes:N6 answerBytes:N7 code:u8 tookUs:N9 phases:m*10 rangeEnd:b11 stalledUs:N12 stalledBeforeUs:N13', () => [SlowPhase]);
export const SlowPhase: Codec<object> = /* @__PURE__ */ compact('name:s1 fromUs:N2 tookUs:N3');
export const SlowResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 calls:m*2 sinceMs:n3', () => [ResponseHeader, SlowCall]);
export const BackupsRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1');
export const BackupRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1 name:s2');
export const ReadBackupRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1 name:s2 offset:N3');
export const BackupCheck: Codec<object> = /* @__PURE__ */ compact('timeMs:n1 fault:s2 versions:N3');
export const Backup: Codec<object> = /* @__PURE__ */ compact('name:s1 bytes:N2 timeMs:n3 revision:n4 check:m5', () => [BackupCheck]);
export const BackupWork: Codec<object> = /* @__PURE__ */ compact('name:s1 startedMs:n2 doneBytes:N3 totalBytes:N4');
export const BackupsResponse: Codec<object> = /* @__PURE__ */ compact('directory:s1 backups:m*2 intervalMs:N3 retention:u4 taking:m5 checking:m6 fault:s7 faultMs:n8 otherBackups:m*9', () => [Backup, BackupWork, BackupWork, Backup]);
export const BackupPiece: Codec<object> = /* @__PURE__ */ compact('bytes:b1 totalBytes:N2');
export const ArchiveRange: Codec<object> = /* @__PURE__ */ compact('timeline:u1 isOwn:o2 firstRevision:n3 firstMs:n4 lastRevision:n5 lastMs:n6');
export const ArchiveRangesResponse: Codec<object> = /* @__PURE__ */ compact('listedMs:n1 ranges:m*2 problems:s*3', () => [ArchiveRange]);
export const ReadArchiveRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1 prefix:b2 revision:n3 offset:N4');
export const ArchivePiece: Codec<object> = /* @__PURE__ */ compact('memberID:L1 isReady:o2 bytes:b3');
export const LeasesRequest: Codec<object> = /* @__PURE__ */ compact('find:b1 limit:u2');
export const LeaseRow: Codec<object> = /* @__PURE__ */ compact('lease:l1 grantedTtl:n2 ttl:n3 keys:b*4 keyCount:N5');
export const LeasesResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 leases:m*2 more:o3 leaseCount:N4 hidesSome:o5', () => [ResponseHeader, LeaseRow]);
export const LocksRequest: Codec<object> = /* @__PURE__ */ compact('find:b1 limit:u2');
export const LockPlace: Codec<object> = /* @__PURE__ */ compact('key:b1 lease:l2 createRevision:n3 value:b4 grantedTtl:n5 ttl:n6');
export const LockQueue: Codec<object> = /* @__PURE__ */ compact('name:b1 places:m*2 placeCount:N3 maxHolders:u4', () => [LockPlace]);
export const LocksResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 locks:m*2 lockCount:N3 leaseCount:N4 hidesSome:o5', () => [ResponseHeader, LockQueue]);
export const EventsRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1');
export const ClusterEvent: Codec<object> = /* @__PURE__ */ compact('timeMs:n1 type:i2 memberID:L3 name:s4 term:N5 peerURLs:s*6 isLearner:o7 version:s8 unclean:o9');
export const EventsResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 events:m*2', () => [ResponseHeader, ClusterEvent]);
export const GatewaysRequest: Codec<object> = /* @__PURE__ */ compact('memberID:L1');
export const GatewayLink: Codec<object> = /* @__PURE__ */ compact('instance:L1 name:s2 address:s3 connectedMs:N4 version:s5 commit:s6 ignoresMember:o7 unproven:o8');
export const GatewaysResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 gateways:m*2', () => [ResponseHeader, GatewayLink]);
