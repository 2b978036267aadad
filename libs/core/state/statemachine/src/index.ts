/** Applies committed log entries to the replicated state. See README.md. */
export { describeEntry, entryFailure, entryId } from './apply/bad-entry.js';
export { type Command, decodeCommand, operationOf } from './apply/command.js';
export {
  ETCD_ROWS,
  CONCLAVE_ROWS,
  type RowRange,
  readEtcdTables,
  TIMELINE_META_KEY,
} from './backup/to-etcd-buckets.js';
export {
  FEATURE_MIN,
  FEATURE_SUMMARIES,
  FEATURE_SUPPORTED,
  Feature,
  featureTooLow,
  refusalToRaise,
} from './features.js';
export {
  type Epoch,
  type TimelineView,
  epochEntryData,
  epochIdAt,
  epochIdFrom,
  epochOf,
  timelineSummaryOf,
} from './timeline.js';
export { type TableHashes, hashTables } from './persistence/state-hash.js';
export { forgetOldCluster, restoredRows, survivesRestore } from './backup/restored-state.js';
export {
  RowKind,
  STATE_FORMAT,
  V2_HEAD_KEY,
  keyId,
  nameKey,
  numberKey,
  readSnapshotHead,
} from './persistence/rows.js';
export { digestState } from './persistence/state-digest.js';
export {
  type StateSummary,
  changesSummary,
  readStateSummary,
} from './persistence/state-summary.js';
export { StateMachine, type StateMachineOptions, type StateMachinePorts } from './state-machine.js';
export {
  CONVERTED_BUCKETS,
  authStatusRow,
  convertBucketRow,
  timelineRow,
} from './backup/from-etcd-buckets.js';
export { QUOTAS_MAX, type QuotaView, effectivePriority, isValidQuota } from './quotas/quotas.js';
export type {
  Alarm,
  Applied,
  ApplyErrorCode,
  ApplyResult,
  Machine,
  MemberRecord,
} from './types.js';
export {
  GAP_MODES,
  type GapMode,
  REUSED_REVISIONS_WARNING,
  followsUnknownGap,
  revisionBound,
  timeOfBound,
} from './recovery.js';
export { type V2State, V2_EVENTS_MAX } from './v2-state.js';
export type { StateKind } from './types.js';
