/**
 * A multi-version key-value store. A write never overwrites: it adds a *version* of each key that it
 * changes, under a new *revision* of the whole store. A read names a revision, so it sees a consistent
 * state without locks, however long it takes. A watch replays the versions in revision order.
 *
 * ## Design
 *
 * A version has two parts, which are stored separately:
 *
 * - Its *record* is the encoded KeyValue. The engine (RocksDB) holds it under its revision, so writes
 *   append and history is one scan. Responses copy records without decoding them.
 * - Its entry in the *key index*, an in-memory B+ tree, has everything except the value. Counts, most
 *   compares, quotas and HashKV need only the index.
 *
 *     write -> stage (key index) -> commit (overlay) -> takeOps -> engine -> opsDone -> write cache
 *     read  -> key index -> overlay, caches or engine
 *
 * The Raft log makes a write durable, so the engine may lag. Until a batch reaches the engine, the
 * *overlay* serves its records. Everything runs on one thread, so long operations run in *slices*, one
 * per event-loop iteration.
 *
 * ## Example
 *
 * A new store is at revision 1. Each change has the number `main.sub`: its revision, and its position
 * within that write.
 *
 *     request                  records in the engine       key index
 *     put a=1                  2.0   a=1                   a: 2.0
 *     txn { put a=2, put b=1 } 3.0   a=2                   a: 2.0 3.0
 *                              3.1   b=1                   b: 3.1
 *     delete a                 4.0t  a (a tombstone)       a: 2.0 3.0 4.0t
 *
 * To read `[a, z)` at revision 3, the store walks the index and takes each key's newest entry up to 3,
 * which gives 3.0 and 3.1. It then fetches those two records. At revision 4, the newest entry of `a` is
 * a tombstone, so only `b` exists. A watch from revision 3 scans the records 3.0, 3.1 and 4.0t.
 *
 * `compact(4)` rejects reads below 4 at once. In the background, it then drops 2.0 and 3.0, after any
 * running read that needs them has finished. 3.1 remains because it is still the value of `b`, and 4.0t
 * remains so that a watch from 4 sees the deletion. key-index/key-history.ts has the exact rules.
 *
 * ## Usage
 *
 *     const store = new KvStore({}, { engine, scheduler });
 *     store.load((failure) => {}); // required first, even for an empty engine
 *     store.stage(request, leases);
 *     if (store.continueStaging(ready)) store.commit(); // otherwise continue when `ready` runs
 *     engine.write(store.takeOps(), () => store.opsDone()); // one batch in flight
 *
 * If the result of `commit` has no body, the member that has the client calls `readResponse`. Call
 * `compactionStep` once per event-loop iteration, not in a loop: it also returns true while it waits
 * for a read or a hash. To install a snapshot, call `reset`, `attach` and `load`. Reads in flight then
 * restart, and a staged write is discarded. store.ts and kv-store.ts document the methods.
 */
export {
  FIRST_PAGE_ROWS,
  STORE_KINDS,
  VERSION_KIND,
  bumpedRevisionRow,
  compactionMark,
  nextPageRows,
  readCompactions,
  rowAfter,
} from './encoding/rows.js';
export type { VersionPosition } from './key-index/key-index.js';
export type { ScrubSlice } from './read/hash-read.js';
export { KeyCoverage, RangeSet, inRange, keyRangeOf } from './ranges/key-range.js';
export { KeyGlob } from './ranges/key-glob.js';
export { type EtcdCompactions, EtcdVersionConverter } from './migration/etcd-versions.js';
export { KvStore } from './kv-store.js';
export { KV_OPTIONS, type KvOptions, type KvPorts } from './state.js';
export {
  type PrefixUsage,
  type UsageTracker,
  currentBytes,
  oldestRecordBytes,
} from './usage/usage-tracker.js';
export { putKeys } from './usage/size-limits.js';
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
  Slab,
  VarintReader,
  bytesFieldSize,
  varintSize,
  writeBytesField,
  writeVarint,
} from './encoding/record.js';
export { GAPS_ROW, RevisionGaps, readEtcdCompactions } from './revision-gaps.js';
export { KeyHistory } from './key-index/key-history.js';
export type { ActiveRead } from './read/active-reads.js';
export { readRevision } from './read/range-read.js';
export { IndexReader } from './read/index-reader.js';
export { PACKED_VERSIONS_MAX } from './key-index/leaf.js';
