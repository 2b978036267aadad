/** The store's options, and the state that its components share. */
import {
  type EngineReader,
  NO_PROBE,
  type Probe,
  ResponseCache,
  type Revision,
  type Scheduler,
  assert,
} from '@conclave/base';
import { ResponseBudget, residentBytes } from '@conclave/memory';
import { Slab } from './encoding/record.js';
import { ChangedKeys } from './key-index/changed-keys.js';
import { KeyIndex } from './key-index/key-index.js';
import { ActiveReads, FetchSlots } from './read/active-reads.js';
import { RecordStore } from './records/record-store.js';
import { RevisionGaps } from './revision-gaps.js';
import { UsageTracker } from './usage/usage-tracker.js';

export interface KvOptions {
  /** Total size of the caches, excluding unwritten records. Default: 192 MiB. */
  readonly cacheBytesMax: number;
  /** Memory for the key index. The range cache uses the part that the index leaves. Default: 0. */
  readonly spareBytes: number;
  /** Keys, and dropped versions, per step of physical compaction. Default: 1,000. */
  readonly compactionBatchRows: number;
  /**
   * An index with up to this many keys packs only long ones, and is saved only after compactions.
   * Default: 131,072.
   */
  readonly smallIndexKeys: number;
  /** Rows that a read processes per event-loop iteration. Default and maximum: 1,000. */
  readonly rangeSliceRows: number;
  /**
   * Keys that a write visits per event-loop iteration. It also limits the changes that are
   * listed as events, and does not affect results. Default: 4,096.
   */
  readonly writeSliceKeys: number;
  /** The memory for large responses. Default: 96 MiB. */
  readonly responseBytesMax: number;
  /** Responses of this size or more are streamed, if the caller accepts that. Default: 64 KiB. */
  readonly streamedBytesMin: number;
  /** The number of compaction hashes to retain. Default: 10, as in etcd since 3.5.5. */
  readonly retainedHashes: number;
}

export const KV_OPTIONS: KvOptions = Object.freeze({
  cacheBytesMax: 192 * 1024 * 1024,
  spareBytes: 0,
  compactionBatchRows: 1_000,
  smallIndexKeys: 131_072,
  rangeSliceRows: 1_000,
  writeSliceKeys: 4_096,
  responseBytesMax: 96 * 1024 * 1024,
  streamedBytesMin: 64 * 1024,
  retainedHashes: 10,
});

const RESPONSES_WAITING_MAX = 512;

/** Returns the index leaves that a count may examine per event-loop iteration. */
export function sliceLeaves(options: KvOptions): number {
  return Math.ceil(options.rangeSliceRows / 4);
}

/** Returns the oldest revision that watchers can read. It never decreases. */
export function historyFloor(state: StoreState): Revision {
  return Math.min(state.compactRevision, state.reads.retainedFrom);
}

export interface KvPorts {
  readonly engine: EngineReader;
  readonly scheduler: Scheduler;
  readonly probe?: Probe;
  /** Called if the engine fails or a row is missing. It must stop the process. Default: throws. */
  readonly failed?: (message: string, cause?: 'damaged') => void;
}

export interface StoreState {
  readonly options: KvOptions;
  readonly index: KeyIndex;
  readonly usage: UsageTracker;
  readonly records: RecordStore;
  readonly responseCache: ResponseCache;
  readonly changed: ChangedKeys;
  readonly reads: ActiveReads;
  readonly responses: ResponseBudget;
  readonly fetchSlots: FetchSlots;
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  readonly failed: (message: string, cause?: 'damaged') => void;
  /** Allocators for response bodies and for records. */
  readonly bodies: Slab;
  readonly recordBytes: Slab;
  readonly counts: OpCounts;
  revision: Revision;
  compactRevision: Revision;
  gaps: RevisionGaps;
  /** As in etcd 3.7, a put in a transaction reports a missing lease before a missing key. */
  etcd37Responses: boolean;
}

/** Returns the state of an empty store. */
export function createState(options: Partial<KvOptions>, ports: KvPorts): StoreState {
  const all: KvOptions = Object.freeze({ ...KV_OPTIONS, ...options });
  assert(all.rangeSliceRows >= 1 && all.rangeSliceRows <= 1_000, 'rangeSliceRows: 1 to 1,000');
  assert(all.compactionBatchRows >= 1, 'compactionBatchRows is at least 1');
  assert(all.writeSliceKeys >= 1, 'writeSliceKeys is at least 1');
  const failed =
    ports.failed ??
    ((message: string): void => {
      throw new Error(message);
    });
  const { engine, scheduler } = ports;
  const answersBytes = all.cacheBytesMax / 4;
  const index = new KeyIndex(all.smallIndexKeys);
  const spareBytes = (): number => Math.max(0, all.spareBytes - residentBytes(index.footprint));
  return {
    options: all,
    index,
    // Counting a key is much cheaper than reading its row.
    usage: new UsageTracker(index, scheduler, 8 * all.rangeSliceRows),
    records: new RecordStore(engine, all.cacheBytesMax - answersBytes, {
      scheduler,
      failed,
      spareBytes,
    }),
    responseCache: new ResponseCache(answersBytes),
    changed: new ChangedKeys(),
    reads: new ActiveReads(),
    responses: new ResponseBudget(
      { bytesMax: all.responseBytesMax, waitingMax: RESPONSES_WAITING_MAX },
      scheduler,
      ports.probe ?? NO_PROBE,
    ),
    fetchSlots: new FetchSlots(),
    scheduler,
    probe: ports.probe ?? NO_PROBE,
    failed,
    bodies: new Slab(),
    recordBytes: new Slab(),
    counts: new OpCounts(),
    revision: 1,
    compactRevision: -1,
    gaps: RevisionGaps.NONE,
    etcd37Responses: false,
  };
}

/**
 * Operation counters since the last `flush`, reported under etcd's metric names with each batch and
 * before each scrape. Every put, delete and range counts, including those in transactions. A write with
 * more than one operation also counts as a transaction.
 */
class OpCounts {
  puts = 0;
  deletes = 0;
  ranges = 0;
  txns = 0;
  /** Versions that compaction removed. */
  compacted = 0;
  /** Total bytes put. `flush` does not reset it. */
  putBytes = 0;
  #reportedBytes = 0;

  flush(probe: Probe): void {
    if (this.puts > 0) probe.count('etcd_mvcc_put_total', this.puts);
    if (this.deletes > 0) probe.count('etcd_mvcc_delete_total', this.deletes);
    if (this.ranges > 0) probe.count('etcd_mvcc_range_total', this.ranges);
    if (this.txns > 0) probe.count('etcd_mvcc_txn_total', this.txns);
    if (this.compacted > 0) {
      probe.count('etcd_debugging_mvcc_db_compaction_keys_total', this.compacted);
    }
    if (this.putBytes !== this.#reportedBytes) {
      this.#reportedBytes = this.putBytes;
      probe.gauge('etcd_debugging_mvcc_total_put_size_in_bytes', this.putBytes);
    }
    this.puts = 0;
    this.deletes = 0;
    this.ranges = 0;
    this.txns = 0;
    this.compacted = 0;
  }
}
