/** The durable Raft log. See README.md. */
export {
  type DumpedEntry,
  FIRST_SEGMENT,
  createLogSync,
  dumpLine,
  dumpLog,
  openLog,
} from './open.js';
export { type LogIdentity, segmentSequence } from './format/segment-header.js';
export { type LogContinuation, MixedLog } from './recovery/mixed-log.js';
export { salvageLog } from './recovery/salvage.js';
export type { DurableLog, LogSlice, OpenLogResult } from './types.js';
export { LogRemains, readLogIdentity } from './recovery/log-remains.js';
