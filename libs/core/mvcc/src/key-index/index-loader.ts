/**
 * Rebuilds the key index without reading any values. It reads the metadata rows, the 'k' rows of
 * the last finished compaction, and then all 'i' rows. Versions in 'i' rows that the compaction
 * already covers are skipped.
 */
import type { EngineRow, Revision } from '@conclave/base';
import { type CopyPosition, decodeCopyPosition } from '../migration/store-copy.js';
import { failureText } from '../records/record-store.js';
import {
  FORMAT,
  type VersionVisitor,
  decodeNumber,
  indexRow,
  keysRow,
  metaRow,
  rowAfter,
  unpackVersions,
} from '../encoding/rows.js';
import type { StoreState } from '../state.js';

/**
 * Target size of one scan, which is processed in one event-loop iteration. A packed row holds from
 * a few to thousands of versions, so the row limit adapts to the bytes received.
 */
const READ_BYTES = 512 * 1024;
const ROWS_FIRST = 8;
const ROWS_MAX = 1_000;

export interface LoadedIndex {
  /** True if the engine has no rows of this package. */
  readonly empty: boolean;
  readonly revision: Revision;
  readonly scheduled: Revision;
  readonly finished: Revision;
  /** The position of an unfinished copy, or null. */
  readonly copying: CopyPosition | null;
}

export class IndexLoader {
  readonly #state: StoreState;
  readonly #done: (failure: string | null, loaded: LoadedIndex | null) => void;
  readonly #epoch: number;
  #revision: Revision = 1;
  #scheduled: Revision = -1;
  #finished: Revision = -1;
  #skip: Revision = -1;
  #empty = true;
  #copying: CopyPosition | null = null;
  #formatted = false;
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
    const names = ['format', 'scheduled', 'finished', 'copying'] as const;
    this.#state.records.engine.get(names.map(metaRow), (failure, values) => {
      if (this.#state.records.epoch !== this.#epoch) return;
      if (failure !== null) this.#fail(failureText('load', failure));
      else this.#meta(values);
    });
  }

  #meta(values: readonly (Uint8Array | null)[]): void {
    const [format, scheduled, finished] = values.map((v) => (v === null ? null : decodeNumber(v)));
    this.#formatted = format !== null;
    this.#empty = format === null;
    this.#scheduled = scheduled ?? -1;
    this.#finished = finished ?? -1;
    this.#revision = Math.max(1, this.#scheduled);
    const copying = values[3] ?? null;
    this.#copying = copying === null ? null : decodeCopyPosition(copying);
    if (format !== null && format !== FORMAT)
      this.#fail(`state: unsupported store format ${format}`);
    else if (copying !== null && this.#copying === null)
      this.#fail('state: invalid import position');
    else if (!(this.#finished <= this.#scheduled))
      this.#fail('state: invalid compaction revisions');
    else {
      const lo = Math.max(0, this.#finished);
      this.#rows(keysRow(lo, 0), keysRow(lo + 1, 0), () => this.#loadIndexRows());
    }
  }

  #loadIndexRows(): void {
    this.#skip = this.#finished;
    this.#rows(indexRow(0), indexRow(Number.MAX_SAFE_INTEGER), () => this.#finish());
  }

  /** Starts the next scan before unpacking the rows of the current one. */
  #rows(from: Uint8Array, hi: Uint8Array, then: () => void, limit = ROWS_FIRST): void {
    this.#state.records.engine.scan(from, hi, limit, (failure, rows) => {
      if (this.#state.records.epoch !== this.#epoch || this.#error !== null) return;
      if (failure !== null) {
        this.#fail(failureText('load', failure));
        return;
      }
      const last = rows[rows.length - 1];
      const more = last !== undefined && rows.length === limit;
      if (more) this.#rows(rowAfter(last.key), hi, then, nextLimit(rows, limit));
      this.#take(rows);
      if (this.#error !== null) this.#fail(this.#error);
      else if (!more) then();
    });
  }

  #take(rows: readonly EngineRow[]): void {
    for (const row of rows) {
      this.#empty = false;
      const error = unpackVersions(row.value, this.#restore);
      if (error !== null) this.#error ??= error;
    }
  }

  readonly #restore: VersionVisitor = (key, main, sub, create, version, lease, tombstone) => {
    if (main <= this.#skip) return;
    const state = this.#state;
    const history = state.index.restore(key);
    const before = history.alive;
    if (!history.restore(main, sub, create, version, lease, tombstone)) {
      this.#error ??= `state: index rows out of order at revision ${main}`;
      return;
    }
    if (before) state.keyCount--;
    if (!tombstone) state.keyCount++;
    if (main > this.#revision) this.#revision = main;
  };

  #finish(): void {
    if (!this.#formatted && !this.#empty) {
      this.#fail('state: the store has rows but no format version');
      return;
    }
    this.#done(null, {
      empty: this.#empty,
      revision: this.#revision,
      scheduled: this.#scheduled,
      finished: this.#finished,
      copying: this.#copying,
    });
  }

  /** Fails the load. A scan in flight then ignores its result. */
  #fail(message: string): void {
    this.#error = message;
    this.#done(message, null);
  }
}

function nextLimit(rows: readonly EngineRow[], limit: number): number {
  let bytes = 1;
  for (const row of rows) bytes += row.value.length;
  const fitting = Math.ceil((READ_BYTES / bytes) * rows.length);
  return Math.max(1, Math.min(fitting, 4 * limit, ROWS_MAX));
}
