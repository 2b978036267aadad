export { prefixEnd } from '@conclave/base';
export { type KeyChange, changesBetween, changesOf } from './changes.js';
export { compactionMark } from './compaction-mark.js';
export type { HashFold } from './hash-read.js';
export { KeyGlob } from './key-glob.js';
export { RangeSet, inRange, keyRangeOf } from './key-range.js';
export { bumpedRevisionRow, readCompactions } from './backup-rows.js';
export { STORE_KINDS, VERSION_KIND, rowAfter } from './rows.js';
export { type TakenCompactions, TakenVersions } from './taken-versions.js';
export { KvStore } from './kv-store.js';
export type { OutlineResult } from './outline-build.js';
export type { Outline, TreeLevel, TreeRow } from './outline.js';
export { type PrefixSizes, prefixOf } from './prefix-survey.js';
export { KV_OPTIONS, type KvOptions, type KvPorts } from './state.js';
export type { Store } from './store.js';
export type {
  HashResult,
  HistoryEvent,
  HistoryQuery,
  HistoryResult,
  KeyRange,
  MvccErrorCode,
  MvccEvent,
  RangeResult,
  Version,
  WriteRequest,
  WriteResult,
} from './types.js';
export { VarintReader, bytesFieldSize, writeBytesField, writeVarint } from './varint.js';
