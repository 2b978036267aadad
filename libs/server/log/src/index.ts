/** The durable Raft log. See README.md. */
export { type DumpedEntry, dumpLine, dumpLog } from './dump.js';
export { FIRST_SEGMENT, SEGMENT_BYTES_DEFAULT, createLogSync, openLog } from './open.js';
export { type LogIdentity } from './format/segment-header.js';
export type { DurableLog, OpenLogResult } from './types.js';
