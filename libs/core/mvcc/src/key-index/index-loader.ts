/**
 * Loads the key index from the committed checkpoint and the 'i' rows, without reading any values.
 *
 * Adding keys in ascending order is many times faster than in random order. The versions of the 'i'
 * rows are therefore sorted first, and merged with the checkpoint. They use the memory of the
 * caches, which are empty during a load. Any rows that do not fit are added afterwards.
 *
 * If there is no checkpoint, it rebuilds the index from the version rows instead. This is also the
 * migration from format 1. It only reads, and the store then saves an ordinary checkpoint, so a
 * crash or a full disk at any point merely repeats the rebuild.
 */
import type { ByteString, EngineRow, Revision } from '@conclave/base';
import {
  IndexRowReader,
  type PackedVersion,
  decodeVersionRow,
} from '../encoding/packed-version.js';
import {
  FORMAT,
  LEGACY_FORMAT,
  checkpointRow,
  decodeNumber,
  indexRow,
  isValidVersionRow,
  metaRow,
  rowAfter,
  versionRowsFrom,
} from '../encoding/rows.js';
import { type CopyPosition, decodeCopyPosition } from '../migration/store-copy.js';
import { FIRST_PAGE_ROWS, nextPageRows } from '../read/page-size.js';
import { failureText } from '../records/record-store.js';
import type { StoreState } from '../state.js';
import type { StoredVersion } from '../types.js';
import type { StoredIndex } from './index-checkpoint.js';
import { VersionSorter } from './version-sorter.js';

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
  /** The position of an unfinished copy, or null. */
  readonly copying: CopyPosition | null;
}

type Metadata = Omit<LoadedIndex, 'revision' | 'changes'>;

/** Yields `slice` to continue in a later event-loop iteration, and `scan` to wait for a scan. */
type Steps<Result = void> = Generator<'slice' | 'scan', Result, void>;

/** Processes one row. Returns false to end the scan after it. */
type RowVisitor = (row: EngineRow) => Steps<boolean>;

export class IndexLoader {
  readonly #state: StoreState;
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
  ) {
    this.#state = state;
    this.#done = done;
    this.#epoch = state.records.epoch;
  }

  start(): void {
    const names = ['copying', 'format', 'checkpoint', 'scheduled', 'finished'] as const;
    this.#state.records.engine.get(names.map(metaRow), (failure, values) => {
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
    this.#revision = Math.max(1, meta.scheduled);
    if (checkpoint !== null) yield* this.#loadIndexRows(checkpoint);
    else {
      if (format !== null)
        probe.log('info', 'rebuilding the key index from all values', { format });
      yield* this.#scan(versionRowsFrom(0), versionRowsFrom(LAST), this.#addVersionRow);
    }
    if (format === null && index.changes > 0) {
      this.#error ??= 'state: the store has rows but no format version';
    }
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
    const history = main <= this.#finished ? index.resident(key) : undefined;
    if (history !== undefined) index.cut(history, history.droppedBy(this.#finished));
  }

  /** Counts one version. */
  #isSliceFull(): boolean {
    const versionsMax = SLICE_FACTOR * this.#state.options.compactionBatchRows;
    if (++this.#sliceVersions < versionsMax) return false;
    this.#sliceVersions = 0;
    return true;
  }
}

/** Returns the metadata, or an error message. */
function decodeMetadata([position = null, ...numbers]: readonly (Uint8Array | null)[]):
  | Metadata
  | string {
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
  return { format, checkpoint, scheduled, finished, copying };
}
