/**
 * Saves the key index in key order, so that startup does not replay every batch's index row.
 *
 * A checkpoint holds the uncompacted versions up to the revision at which it started. Each engine
 * batch carries one part of it, which limits its rate. The batch with the last part commits it: it
 * deletes the previous checkpoint and the 'i' rows up to that revision, and stores the new number.
 * After a crash, the parts of an uncommitted checkpoint are ignored and later deleted.
 *
 * A checkpoint is due once the versions written or dropped since the last one reach a third of the
 * index, so its cost per write is constant.
 */
import type { Revision } from '@conclave/base';
import { VersionPacker } from '../encoding/packed-version.js';
import { CHECKPOINT_KIND, checkpointRow, indexRow, putMeta } from '../encoding/rows.js';
import type { StoreState } from '../state.js';
import { FIRST_VERSION, type VersionPosition } from './key-index.js';

/** The index may be this many times larger than the changes that make a checkpoint due. */
const CHANGES_FACTOR = 3;
const PART_BYTES_MAX = 256 * 1024;
/** A part covers up to this many times `compactionBatchRows` versions. */
const PART_FACTOR = 8;

/** The stored index, as the loader found it. */
export interface StoredIndex {
  /** The number of the committed checkpoint, or null if the index was rebuilt. */
  readonly checkpoint: number | null;
  /** The versions in 'i' rows, plus the checkpoint's versions that have been dropped. */
  readonly changes: number;
}

interface Progress {
  readonly revision: Revision;
  position: VersionPosition;
  parts: number;
}

export class IndexCheckpoint {
  readonly #state: StoreState;
  readonly #packer = new VersionPacker();
  #committed: number | null = null;
  /** The value of `index.changes` that the last checkpoint covers. */
  #covered = 0;
  #wasCompacted = false;
  #progress: Progress | null = null;

  constructor(state: StoreState) {
    this.#state = state;
  }

  reset({ checkpoint, changes }: StoredIndex): void {
    this.#committed = checkpoint;
    this.#covered = this.#state.index.changes - changes;
    this.#wasCompacted = false;
    this.#progress = null;
  }

  /** Lets even a small index be saved, which frees the index rows of the dropped versions. */
  compacted(): void {
    this.#wasCompacted = true;
  }

  /** Adds the next part, if any, to the pending batch. Call it just before the batch is taken. */
  step(): void {
    if (this.#progress === null ? this.#isDue() : this.#hasGap(this.#progress)) this.#start();
    if (this.#progress !== null) this.#writePart(this.#progress);
  }

  get #number(): number {
    return (this.#committed ?? 0) + 1;
  }

  #isDue(): boolean {
    if (this.#committed === null) return true;
    const { index, options } = this.#state;
    const changes = index.changes - this.#covered;
    const isUseful = this.#wasCompacted || index.size > options.smallIndexKeys;
    return isUseful && changes > 0 && changes * CHANGES_FACTOR >= index.versions;
  }

  /** Reports whether a compaction dropped the next version of a key that is partly saved. */
  #hasGap({ position: { key, main, sub }, revision }: Progress): boolean {
    if (main === 0 || main > revision) return false;
    return (this.#state.index.get(key)?.exact(main, sub) ?? -1) < 0;
  }

  #start(): void {
    const { index, records, revision } = this.#state;
    this.#covered = index.changes;
    this.#wasCompacted = false;
    this.#progress = { revision, position: FIRST_VERSION, parts: 0 };
    const lo = checkpointRow(this.#number, 0);
    records.overlay.addRow({ type: 'delete-range', lo, hi: Uint8Array.of(CHECKPOINT_KIND + 1) });
  }

  #writePart(progress: Progress): void {
    const { index, records, options } = this.#state;
    const packer = this.#packer;
    let left = options.compactionBatchRows * PART_FACTOR;
    const hasSpace = (): boolean => --left > 0 && packer.byteLength < PART_BYTES_MAX;
    const next = index.scan(progress.position, {
      packed(version) {
        if (version.main <= progress.revision) packer.copy(version);
        return hasSpace();
      },
      resident(history, i) {
        if (history.mainAt(i) <= progress.revision) packer.add(history.key, history.stored(i));
        return hasSpace();
      },
    });
    if (packer.count > 0) {
      const key = checkpointRow(this.#number, progress.parts++);
      records.overlay.addRow({ type: 'put', key, value: packer.take() });
    }
    if (next === null) this.#commit(progress.revision);
    else progress.position = next;
  }

  #commit(revision: Revision): void {
    const { overlay } = this.#state.records;
    const number = this.#number;
    overlay.addRow({ type: 'delete-range', lo: checkpointRow(0, 0), hi: checkpointRow(number, 0) });
    overlay.addRow({ type: 'delete-range', lo: indexRow(0), hi: indexRow(revision + 1) });
    overlay.addRow(putMeta('checkpoint', number));
    this.#committed = number;
    this.#progress = null;
  }
}
