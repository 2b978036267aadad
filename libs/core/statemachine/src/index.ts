/** Applies committed log entries to the replicated state. See README.md. */
export { type Command, decodeCommand, operationOf } from './command.js';
export { ETCD_ROWS, OWN_ROWS, type RowRange, readEtcdTables } from './etcd-rows.js';
export { FEATURE_SUPPORTED, Feature, featureTooLow } from './features.js';
export { forgetOldCluster, restoredRows, survivesRestore } from './restored-state.js';
export { STATE_FORMAT, readSnapshotHead } from './rows.js';
export { StateMachine, type StateMachineOptions, type StateMachinePorts } from './state-machine.js';
export { TAKEN_BUCKETS, takenAuthRow, takenRow } from './taken-rows.js';
export { v2Rows } from './v2-rows.js';
export type {
  Alarm,
  Applied,
  ApplyErrorCode,
  ApplyResult,
  Machine,
  MemberRecord,
} from './types.js';
