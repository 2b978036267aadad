// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  compact,
} from '../protobuf/compact.js';
import {
  ResponseHeader,
} from './compact-rpc.js';
import {
  UpgradeReport,
} from './compact-upgrade.js';
import {
  Lease,
} from './compact-lease.js';
import {
  KeyValue,
} from './compact-mvcc.js';
import {
  Role,
  User,
} from './compact-auth.js';

/** `conclave.ImportStep`. Unknown values are kept, hence any number. */
export const ImportStep = {
  BEGIN: 0,
  COPY: 1,
  OPEN: 2,
  FOLLOW: 3,
  END: 4,
} as const;
export type ImportStep = number;

export const ChangesSinceRequest: Codec<object> = /* @__PURE__ */ compact('revision:n1 readers:m*2', () => [ReaderCredentials]);
export const ReaderCredentials: Codec<object> = /* @__PURE__ */ compact('metadata:s*1 authVersion:N2');
export const ChangesSinceResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 isOpen:o2 isComplete:o3 keys:b4 authVersion:N5 accepted:b6 readable:m*7', () => [ResponseHeader, ReadableKeys]);
export const ReadableKeys: Codec<object> = /* @__PURE__ */ compact('readers:i*1 bounds:b*2');
export const TokenRenewRequest: Codec<object> = /* @__PURE__ */ compact('tokens:s*1');
export const TokenRenewResponse: Codec<object> = /* @__PURE__ */ compact('');
export const TokenFetchRequest: Codec<object> = /* @__PURE__ */ compact('tokens:s*1 appliedIndex:N2');
export const TokenFetchResponse: Codec<object> = /* @__PURE__ */ compact('tokens:m*1', () => [ValidToken]);
export const ValidToken: Codec<object> = /* @__PURE__ */ compact('token:s1 username:s2 remainingMs:N3');
export const SessionOpenRequest: Codec<object> = /* @__PURE__ */ compact('');
export const SessionOpenResponse: Codec<object> = /* @__PURE__ */ compact('');
export const SessionCloseRequest: Codec<object> = /* @__PURE__ */ compact('');
export const SessionCloseResponse: Codec<object> = /* @__PURE__ */ compact('');
export const SessionOpen: Codec<object> = /* @__PURE__ */ compact('session:L1');
export const SessionClose: Codec<object> = /* @__PURE__ */ compact('session:L1');
export const FeatureSet: Codec<object> = /* @__PURE__ */ compact('feature:N1 report:m2', () => [UpgradeReport]);
export const TimelineStart: Codec<object> = /* @__PURE__ */ compact('archiveId:L1 timelineId:L2 parentId:L3 index:N4');
export const RecoveryStart: Codec<object> = /* @__PURE__ */ compact('skipsRevisions:o1 highestRevision:N2 revisionBound:N3 removedStandbys:u4');
export const GapCross: Codec<object> = /* @__PURE__ */ compact('');
export const LeaseExpire: Codec<object> = /* @__PURE__ */ compact('leaseID:l*1 term:N2');
export const V2Request: Codec<object> = /* @__PURE__ */ compact('ID:L1 method:s2 path:s3 val:s4 dir:o5 prevValue:s6 prevIndex:N7 prevExist:o?8 expiration:l9 wait:o10 since:N11 recursive:o12 sorted:o13 quorum:o14 time:l15 stream:o16 refresh:o?17 resumed:o1000');
export const V2Response: Codec<object> = /* @__PURE__ */ compact('etcdIndex:N1 raftIndex:N2 raftTerm:N3 event:b4 error:m5 created:o6', () => [V2Error]);
export const V2StatsRequest: Codec<object> = /* @__PURE__ */ compact('name:s1');
export const V2StatsResponse: Codec<object> = /* @__PURE__ */ compact('json:s1');
export const V2Error: Codec<object> = /* @__PURE__ */ compact('code:u1 cause:s2 index:N3');
export const ImportRequest: Codec<object> = /* @__PURE__ */ compact('step:i1 id:s2 leases:m*3 versions:m*4 goneLeases:l*5 users:m6 compactRevision:n7 revision:n8', () => [Lease, ImportVersion, ImportUsers]);
export const ImportVersion: Codec<object> = /* @__PURE__ */ compact('kv:m1 sub:n2', () => [KeyValue]);
export const ImportUsers: Codec<object> = /* @__PURE__ */ compact('enabled:o1 revision:N2 users:m*3 roles:m*4', () => [User, Role]);
export const ImportStateRequest: Codec<object> = /* @__PURE__ */ compact('');
export const ImportResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 id:s2 copying:o3 revision:n4 compactRevision:n5', () => [ResponseHeader]);
