/** The store's options, and the state that its components share. */
import type { KeptAnswers, Probe, Revision, Scheduler } from '@conclave/base';
import type { ChangedKeys } from './changed-keys.js';
import { KeyIndex } from './key-index.js';
import type { OpCounts } from './op-counts.js';
import type { Reads } from './reads.js';
import type { Records } from './records.js';
import type { Slab } from './slab.js';

export interface KvOptions {
  /** Total size of the caches, excluding unwritten records. Default: 192 MiB. */
  readonly cacheBytesMax: number;
  /** Keys, and dropped versions, per step of physical compaction. Default: 1,000. */
  readonly compactionBatchRows: number;
  /** Rows that a read processes per event-loop iteration. Default and maximum: 1,000. */
  readonly rangeSliceRows: number;
  /** The number of compaction hashes to retain. Default: 10, as in etcd since 3.5.5. */
  readonly hashesKept: number;
}

export const KV_OPTIONS: KvOptions = Object.freeze({
  cacheBytesMax: 192 * 1024 * 1024,
  compactionBatchRows: 1_000,
  rangeSliceRows: 1_000,
  hashesKept: 10,
});

export interface State {
  readonly options: KvOptions;
  readonly index: KeyIndex;
  readonly records: Records;
  readonly answers: KeptAnswers;
  readonly changed: ChangedKeys;
  readonly reads: Reads;
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  readonly failed: (message: string) => void;
  /** Allocators for response bodies and for records. */
  readonly bodies: Slab;
  readonly recordBytes: Slab;
  readonly counts: OpCounts;
  revision: Revision;
  compactRevision: Revision;
  keyCount: number;
  /**
   * Selects the behavior of etcd 3.7 and later: `keys_only` omits leases, and a put in a
   * transaction reports a missing lease before a missing key.
   */
  answersAs37: boolean;
}
