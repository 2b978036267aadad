export { type KeyChange, changesBetween, changesOf } from './changes.js';
export { compactionMark } from './compaction-mark.js';
export type { CompactionHash } from './compactor.js';
export type { HashFold } from './hash-read.js';
export { KeyGlob } from './key-glob.js';
export { RangeSet, inRange, keyRangeOf, prefixEnd } from './key-range.js';
export { bumpedRevisionRow, readCompactions } from './backup-rows.js';
export { STORE_KINDS, VERSION_KIND } from './rows.js';
export { type TakenCompactions, TakenVersions } from './taken-versions.js';
export { type KvPorts, KvStore } from './kv-store.js';
export type { OutlineEvents, OutlineResult } from './outline-build.js';
export type { Outline, TreeLevel, TreeRow } from './outline.js';
export { type PrefixSize, type PrefixSizes, prefixOf } from './prefix-survey.js';
export type { Replayed } from './replay.js';
export { KV_OPTIONS, type KvOptions } from './state.js';
export type {
  HashResult,
  HistoryEvent,
  HistoryQuery,
  HistoryResult,
  KeyRange,
  LeaseMove,
  MvccErrorCode,
  MvccEvent,
  RangeResult,
  Store,
  Version,
  WriteRequest,
  WriteResult,
} from './types.js';
export { VarintReader, writeVarint } from './varint.js';
