/** Wire formats: etcd's messages and services, Raft messages and link frames. */
export * from './generated/index.js';
export { allocate, copyOf } from './protobuf/allocate.js';
export {
  isIdempotent,
  retryOf,
  type MethodKind,
  type MethodRetry,
  type MethodPermission,
  type MethodRule,
  MethodRules,
  type MethodShape,
  type MethodTarget,
} from './method-table.js';
export { METHOD_ROWS, METHOD_ROWS_BY_PATH, type MethodRow, overloadStatus } from './methods.js';
export type { Codec, MethodDescriptor } from './protobuf/codec.js';
export { describeRequest } from './describe-request.js';
export type { EnumShape, FieldKind, FieldShape, MessageShape } from './protobuf/shape.js';
export { DecodeError } from './protobuf/decode-error.js';
export { FieldReader } from './protobuf/field-reader.js';
export { FieldScanner, WireType } from './protobuf/field-scanner.js';
export { Reader } from './protobuf/reader.js';
export { exceedsTxnOperations, isTxnInspectable, weighTxn } from './protobuf/txn-lists.js';
export { sizeBigint, writeBigint } from './protobuf/writer.js';
export { ByteReader } from './format/byte-reader.js';
export { ByteWriter, putNumber, sizeOfNumber } from './format/byte-writer.js';
export {
  type InternalRequestView,
  RequestField,
  decodeInternalRaftRequest,
  requestFieldOf,
  encodeInternalRaftRequest,
} from './internal-raft-request.js';
export { traceOfEntry } from './entry-trace.js';
export {
  LINK_FORMAT,
  decodeLinkFrames,
  encodeLinkFrames,
  fitsOpenFrame,
  sizeOfLinkFrame,
} from './link/codec.js';
export {
  type ResponseFrame,
  HEADER_TABLE_ENTRIES_MAX,
  CallFrames,
  type CallId,
  type CancelFrame,
  type ClientHello,
  type CreditFrame,
  type DataFrame,
  type LengthFrame,
  type EndFrame,
  type HalfCloseFrame,
  type HeadersFrame,
  type Hello,
  type HelloResponse,
  LINK_BATCH_FRAMES_MAX,
  LINK_FRAGMENT_BYTES_MAX,
  LINK_FRAME_BYTES_MAX,
  LINK_UNARY_BYTES_MAX,
  type LinkFrame,
  type LinkMember,
  type LinkRole,
  type MembersFrame,
  type OpenFrame,
  type PingFrame,
  type PongFrame,
  type LinkIdentity,
  type Refusal,
  type RefusalCode,
  type RefusalReason,
  SNAPSHOT_CHUNK_BYTES_MAX,
  type SnapshotAckFrame,
  type SnapshotAckState,
  type SnapshotBeginFrame,
  type SnapshotChunkFrame,
  type SnapshotEndFrame,
  type UnaryFrame,
  type Welcome,
} from './link/frame.js';
export { memberHello } from './link/hello.js';
export {
  ENTRY_BYTES_MIN,
  ENTRY_DATA_BYTES_MAX,
  LARGE_ENTRY_BYTES,
  sizeOfEntry,
  sizeOfEntryHeader,
  writeEntryHeader,
} from './raft/entry.js';
export {
  BATCHED_EVENTS_BYTES_MAX,
  type WatchBatchSink,
  WatchResponseBatch,
} from './watch-response-batch.js';
export {
  type RaftFrameHeader,
  decodeRaftFrame,
  decodeRaftFrameHeader,
  encodeRaftFrameChunks,
  encodeRaftFrames,
} from './raft/frame.js';
export { linkTypeOf } from './raft/heartbeat-response.js';
export {
  type EpochId,
  type TimelinePosition,
  type TimelineStamp,
  type TimelineSummary,
  SUMMARY_EPOCHS_MAX,
  PROVISIONAL_ID_MIN,
  areOtherEpochs,
} from './raft/timeline.js';
export {
  decodeConfChange,
  decodeConfState,
  encodeConfChange,
  encodeConfState,
  putSnapshotMeta,
  readSnapshotMeta,
} from './raft/state.js';
export {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  MessageType,
  type RaftMessage,
  type SnapshotMeta,
  ContextFlag,
  type FollowerReport,
  type WatermarkReport,
} from './raft/message.js';
export {
  DELETE_TOO_LARGE,
  QUOTA_PREFIX_BYTES_MAX,
  QuotaError,
  SMALL_DELETE_BYTES,
  SMALL_DELETE_KEYS,
} from './quota-constants.js';
export {
  EtcdError,
  MIGRATED_ALARM_ID,
  PASSWORD_NOT_CHANGEABLE,
  SERVER_PROOF_REMEDY,
} from './etcd-errors.js';
export { isKeyLease, keyLeaseId } from './concurrency/key-lease.js';
export { type LockQueueSource, LockQueues } from './concurrency/lock-queues.js';
export { QueueEntry, QueueKeys, type RunRemoval } from './concurrency/queue-keys.js';
export {
  createdAt,
  deleteOp,
  firstUnder,
  keyOfLease,
  modifiedAt,
  predecessorOf,
  prefixOf,
  prefixRange,
  putOp,
  rangeOf,
  rangeOp,
  txnOp,
} from './concurrency/queue-requests.js';
export { type Recipe, type RecipeCall, type RecipeStep, Recipes } from './concurrency/recipes.js';
export {
  type ReadRange,
  SCANNED_KEYS_MAX,
  TOO_MUCH_DATA_UNDER_LOCK,
  isKnownWaiter,
  isWaiter,
  readWaiters,
  usualLeaseId,
} from './concurrency/waiters.js';
export type { TimingStamp } from './raft/timing.js';
export { type PriorityTable, type Priority, priorityOf, writePriority } from './priorities.js';
export {
  CERTIFICATE_IN_USE,
  type MemberSurvey,
  NO_REVOCATIONS,
  REVOCATIONS_BYTES_MAX,
  REVOCATIONS_FILE,
  areValidRevocations,
  mergeRevocations,
} from './revocations.js';
