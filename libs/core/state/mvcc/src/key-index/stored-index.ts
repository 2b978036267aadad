/** Saves the key index in the engine, and loads it at startup. */
import { type ByteString, type EngineRow, type Revision, announcePart } from '@conclave/base';
import {
  IndexRowReader,
  type PackedVersion,
  VersionPacker,
  decodeVersionRow,
} from '../encoding/packed-version.js';
import {
  CHECKPOINT_KIND,
  FIRST_PAGE_ROWS,
  FORMAT,
  LEGACY_FORMAT,
  checkpointRow,
  decodeNumber,
  indexRow,
  isValidVersionRow,
  metaRow,
  nextPageRows,
  putMeta,
  rowAfter,
  versionRowsFrom,
} from '../encoding/rows.js';
import { type CopyPosition, decodeCopyPosition } from '../migration/live-import.js';
import { failureText } from '../records/record-store.js';
import { GAPS_ROW, type RevisionGaps, decodeGaps } from '../revision-gaps.js';
import type { StoreState } from '../state.js';
import type { StoredVersion } from '../types.js';
import { FIRST_VERSION, type VersionPosition } from './key-index.js';
import { VersionSorter } from './version-sorter.js';

// Saves the key index in key order, so that startup does not replay every batch's index row.
//
// A checkpoint holds the uncompacted versions up to the revision at which it started. Each engine
// batch carries one part of it, which limits its rate. The batch with the last part commits it: it
// deletes the previous checkpoint and the 'i' rows up to that revision, and stores the new number.
// After a crash, the parts of an uncommitted checkpoint are ignored and later deleted.
//
// A checkpoint is due once the versions written or dropped since the last one reach a third of the
// index, so its cost per write is constant.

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

// Loads the key index from the committed checkpoint and the 'i' rows, without reading any values.
//
// Adding keys in ascending order is many times faster than in random order. The versions of the 'i'
// rows are therefore sorted first, and merged with the checkpoint. They use the memory of the
// caches, which are empty during a load. Any rows that do not fit are added afterwards.
//
// If there is no checkpoint, it rebuilds the index from the version rows instead. This is also the
// migration from format 1. It only reads, and the store then saves an ordinary checkpoint, so a
// crash or a full disk at any point merely repeats the rebuild.

/** Target size of one scan. */
const PAGE_BYTES = 1024 * 1024;
const PAGE_ROWS_MAX = 1_000;
/** Versions per event-loop iteration, as multiples of `compactionBatchRows`. */
const SLICE_FACTOR = 2;
const SORT_SLICE_FACTOR = 32;
const LAST = Number.MAX_SAFE_INTEGER;

export interface LoadedIndex extends StoredIndex {
  /** Null if the engine has no rows of this package. */
  readonly format: number | null;
  readonly revision: Revision;
  readonly scheduled: Revision;
  readonly finished: Revision;
  readonly gaps: RevisionGaps;
  /** The position of an unfinished copy, or null. */
  readonly copying: CopyPosition | null;
}

/** Its `revision` is a lower bound, which the stored versions may exceed. */
type Metadata = Omit<LoadedIndex, 'changes'>;

/** Yields `slice` to continue in a later event-loop iteration, and `scan` to wait for a scan. */
type Steps<Result = void> = Generator<'slice' | 'scan', Result, void>;

/** Processes one row. Returns false to end the scan after it. */
type RowVisitor = (row: EngineRow) => Steps<boolean>;

/** Lets the caller end a load that does not fit into memory. */
export interface LoadMonitor {
  /** Called after each slice. If it returns true, the versions so far are discarded. */
  isFull(): boolean;
  discarded(): void;
  /** Called at the end. It must return a message if any versions were discarded. */
  failure(): string | null;
}

export class IndexLoader {
  readonly #state: StoreState;
  readonly #monitor: LoadMonitor | undefined;
  readonly #done: (failure: string | null, loaded: LoadedIndex | null) => void;
  readonly #epoch: number;
  readonly #sorter = new VersionSorter();
  #steps: Steps | null = null;
  #isWaitingForScan = false;
  #sliceVersions = 0;
  /** The number of versions in the checkpoint. */
  #saved = 0;
  #revision: Revision = 1;
  #finished: Revision = -1;
  #error: string | null = null;

  constructor(
    state: StoreState,
    done: (failure: string | null, loaded: LoadedIndex | null) => void,
    monitor?: LoadMonitor,
  ) {
    this.#state = state;
    this.#monitor = monitor;
    this.#done = done;
    this.#epoch = state.records.epoch;
  }

  start(): void {
    const names = ['copying', 'format', 'checkpoint', 'scheduled', 'finished'] as const;
    this.#state.records.engine.get([GAPS_ROW, ...names.map(metaRow)], (failure, values) => {
      const meta = failure === null ? decodeMetadata(values) : failureText('load', failure);
      this.#steps = this.#load(meta);
      this.#resume();
    });
  }

  readonly #resume = (): void => {
    if (this.#state.records.epoch !== this.#epoch) return;
    const reason = this.#steps?.next().value;
    this.#isWaitingForScan = reason === 'scan';
    if (reason === 'slice') this.#state.scheduler.yieldTo(this.#resume);
  };

  *#load(meta: Metadata | string): Steps {
    if (typeof meta === 'string') return this.#done(meta, null);
    const { index, probe } = this.#state;
    const { checkpoint, format } = meta;
    this.#finished = meta.finished;
    this.#revision = meta.revision;
    if (checkpoint !== null) yield* this.#loadIndexRows(checkpoint);
    else {
      if (format !== null)
        probe.log('info', 'rebuilding the key index from all values', { format });
      yield* this.#scan(versionRowsFrom(0), versionRowsFrom(LAST), this.#addVersionRow);
    }
    if (format === null && index.changes > 0) {
      this.#error ??= 'state: the store has rows but no format version';
    }
    this.#error ??= this.#monitor?.failure() ?? null;
    if (this.#error !== null) return this.#done(this.#error, null);
    const changes = checkpoint === null ? 0 : index.changes - this.#saved;
    this.#done(null, { ...meta, revision: this.#revision, changes });
  }

  *#loadIndexRows(checkpoint: number): Steps {
    const rest = yield* this.#scan(indexRow(0), indexRow(LAST), this.#collectRow);
    const sorting = this.#sorter.sort(SORT_SLICE_FACTOR * this.#state.options.compactionBatchRows);
    while (sorting.next().done !== true) yield 'slice';
    const [lo, hi] = [checkpointRow(checkpoint, 0), checkpointRow(checkpoint + 1, 0)];
    yield* this.#scan(lo, hi, this.#mergeRow);
    while (!this.#addSorted(null)) yield 'slice';
    if (rest !== null) yield* this.#scan(rest, indexRow(LAST), this.#addIndexRow);
  }

  /**
   * Visits the rows of [lo, hi) while the next page is being read. Returns the key to continue from
   * if `visit` ended the scan. Does nothing after an error.
   */
  *#scan(lo: Uint8Array, hi: Uint8Array, visit: RowVisitor): Steps<Uint8Array | null> {
    if (this.#error !== null) return null;
    for (let page = this.#readPage(lo, hi, FIRST_PAGE_ROWS); ;) {
      while (page.rows === null) yield 'scan';
      const { rows } = page;
      const last = rows[page.limit - 1];
      if (last !== undefined) {
        const limit = nextPageRows(rows, PAGE_BYTES, PAGE_ROWS_MAX);
        page = this.#readPage(rowAfter(last.key), hi, limit);
      }
      for (const row of rows) {
        announcePart(row.value.length);
        if (!(yield* visit.call(this, row)) || this.#error !== null) return rowAfter(row.key);
      }
      if (last === undefined) return null;
    }
  }

  /** Starts a scan. `rows` is null until it completes. */
  #readPage(lo: Uint8Array, hi: Uint8Array, limit: number) {
    const page = { limit, rows: null as readonly EngineRow[] | null };
    this.#state.records.engine.scan(lo, hi, limit, (failure, rows) => {
      if (failure !== null) this.#error ??= failureText('load', failure);
      page.rows = failure === null ? rows : [];
      if (this.#isWaitingForScan) this.#resume();
    });
    return page;
  }

  *#collectRow(row: EngineRow): Steps<boolean> {
    yield* this.#visitVersions(row, this.#collect);
    return !this.#sorter.isFull(2 * this.#state.options.cacheBytesMax);
  }

  #mergeRow(row: EngineRow): Steps<boolean> {
    return this.#visitVersions(row, this.#merge);
  }

  #addIndexRow(row: EngineRow): Steps<boolean> {
    return this.#visitVersions(row, this.#addPacked);
  }

  *#addVersionRow(row: EngineRow): Steps<boolean> {
    const decoded = isValidVersionRow(row.key) ? decodeVersionRow(row) : null;
    if (decoded !== null) this.#add(decoded.key, decoded.version);
    else this.#error ??= `state: invalid version row after revision ${this.#revision}`;
    if (this.#isSliceFull()) yield 'slice';
    return true;
  }

  /** If `visit` returns false, it receives the same version again in the next slice. */
  *#visitVersions(row: EngineRow, visit: (version: PackedVersion) => boolean): Steps<boolean> {
    const reader = new IndexRowReader(row.value);
    for (let version = reader.next(); version !== null; version = reader.next()) {
      while (!visit(version)) yield 'slice';
      if (this.#isSliceFull()) yield 'slice';
    }
    this.#error ??= reader.error;
    return true;
  }

  readonly #collect = (version: PackedVersion): boolean => {
    this.#sorter.add(version);
    return true;
  };

  readonly #merge = (saved: PackedVersion): boolean => {
    if (!this.#addSorted(saved)) return false;
    this.#saved++;
    return this.#addPacked(saved);
  };

  /** Adds the sorted versions with keys below `end`, or all. Returns false if the slice is full. */
  #addSorted(end: PackedVersion | null): boolean {
    const sorter = this.#sorter;
    while (sorter.first !== null && (end === null || sorter.first.compareKey(end) < 0)) {
      this.#addPacked(sorter.first);
      sorter.advance();
      if (this.#isSliceFull()) return false;
    }
    return true;
  }

  readonly #addPacked = (version: PackedVersion): boolean => {
    if (!this.#state.index.append(version)) this.#add(version.key, version);
    else if (version.main > this.#revision) this.#revision = version.main;
    return true;
  };

  #add(key: ByteString, version: StoredVersion): void {
    const { index } = this.#state;
    const { main } = version;
    if (!index.add(key, version)) {
      this.#error ??= `state: index rows out of order at revision ${main}`;
      return;
    }
    if (main > this.#revision) this.#revision = main;
    // Index rows may list versions that a finished compaction has already deleted.
    if (main <= this.#finished) index.compactKey(key, this.#finished);
  }

  /** Counts one version. */
  #isSliceFull(): boolean {
    const versionsMax = SLICE_FACTOR * this.#state.options.compactionBatchRows;
    if (++this.#sliceVersions < versionsMax) return false;
    this.#sliceVersions = 0;
    if (this.#monitor?.isFull() === true) {
      this.#state.index.discard();
      this.#monitor.discarded();
    }
    return true;
  }
}

/** Returns the metadata, or an error message. */
function decodeMetadata(values: readonly (Uint8Array | null)[]): Metadata | string {
  const [gapsRow = null, position = null, ...numbers] = values;
  const [format = null, checkpoint = null, ...compactions] = numbers.map(
    (value) => value && decodeNumber(value),
  );
  const [scheduled, finished] = [compactions[0] ?? -1, compactions[1] ?? -1];
  const copying = position && decodeCopyPosition(position);
  if (format !== null && format !== FORMAT && format !== LEGACY_FORMAT) {
    return `state: unsupported store format ${format}`;
  }
  if (position !== null && copying === null) return 'state: invalid import position';
  if (!(finished <= scheduled)) return 'state: invalid compaction revisions';
  if (Number.isNaN(checkpoint)) return 'state: invalid index checkpoint number';
  const stored = decodeGaps(gapsRow);
  if (stored === null) return 'state: invalid revision gaps';
  const revision = Math.max(stored.revision, scheduled);
  return { format, checkpoint, scheduled, finished, copying, revision, gaps: stored.gaps };
}
