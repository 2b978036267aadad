export { type KeyChange, changesBetween, changesOf } from './key-index/key-changes.js';
export { compactionMark } from './compaction/compaction-mark.js';
export type { VersionPosition } from './key-index/key-index.js';
export type { ScrubSlice } from './read/scrub.js';
export { legacyRows } from './migration/legacy-rows.js';
export { KeyCoverage } from './ranges/key-coverage.js';
export { KeyGlob } from './ranges/key-glob.js';
export { RangeSet, inRange, keyRangeOf } from './ranges/key-range.js';
export { bumpedRevisionRow, readCompactions } from './migration/backup-rows.js';
export { STORE_KINDS, VERSION_KIND, rowAfter } from './encoding/rows.js';
export { type EtcdCompactions, EtcdVersionConverter } from './migration/etcd-versions.js';
export { KvStore } from './kv-store.js';
export type { OutlineResult } from './browse/outline-build.js';
export type { Outline, TreeLevel, TreeRow } from './browse/outline.js';
export type { PrefixSizes } from './browse/prefix-survey.js';
export { KV_OPTIONS, type KvOptions, type KvPorts } from './state.js';
export type { PrefixUsage } from './usage/prefix-usage.js';
export { putKeys } from './usage/size-limits.js';
export type { UsageTracker } from './usage/usage-tracker.js';
export type { MvccStore } from './store.js';
export type {
  HashResult,
  HistoryEvent,
  HistoryQuery,
  HistoryResult,
  KeyRange,
  LargeRevision,
  MvccErrorCode,
  MvccEvent,
  PendingRead,
  RangeResult,
  ReadErrorCode,
  ResponseResult,
  Version,
  WriteOutcome,
  WriteRequest,
  WriteResult,
} from './types.js';
export {
  VarintReader,
  bytesFieldSize,
  varintSize,
  writeBytesField,
  writeVarint,
} from './encoding/varint.js';
