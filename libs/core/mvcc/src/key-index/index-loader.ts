/**
 * Loads the key index from the committed checkpoint and the 'i' rows, without reading any values.
 *
 * If there is no checkpoint, it rebuilds the index from the version rows instead. This is also the
 * migration from format 1. It only reads, and the store then saves an ordinary checkpoint, so a
 * crash or a full disk at any point merely repeats the rebuild.
 */
import type { ByteString, EngineRow, Revision } from '@conclave/base';
import { decodeVersionRow, unpackVersions } from '../encoding/packed-version.js';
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

/** Target size of one scan, which is processed in one event-loop iteration. */
const PAGE_BYTES = 256 * 1024;
const PAGE_ROWS_MAX = 256;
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

export class IndexLoader {
  readonly #state: StoreState;
  readonly #done: (failure: string | null, loaded: LoadedIndex | null) => void;
  readonly #epoch: number;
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
      if (this.#state.records.epoch !== this.#epoch) return;
      const meta = failure === null ? decodeMetadata(values) : failureText('load', failure);
      if (typeof meta === 'string') this.#fail(meta);
      else this.#load(meta);
    });
  }

  #load(meta: Metadata): void {
    const { index, probe } = this.#state;
    const { checkpoint, format } = meta;
    this.#finished = meta.finished;
    this.#revision = Math.max(1, meta.scheduled);
    const finish = (changes: number): void => {
      if (format === null && index.changes > 0) {
        this.#fail('state: the store has rows but no format version');
      } else this.#done(null, { ...meta, revision: this.#revision, changes });
    };
    if (checkpoint === null) {
      if (format !== null)
        probe.log('info', 'rebuilding the key index from all values', { format });
      this.#scan(versionRowsFrom(0), versionRowsFrom(LAST), this.#addVersionRow, () => finish(0));
      return;
    }
    const [lo, hi] = [checkpointRow(checkpoint, 0), checkpointRow(checkpoint + 1, 0)];
    this.#scan(lo, hi, this.#addIndexRow, () => {
      const saved = index.versions;
      this.#scan(indexRow(0), indexRow(LAST), this.#addIndexRow, () =>
        finish(index.changes - saved),
      );
    });
  }

  /** Starts the next scan before adding the rows of the current one. */
  #scan(
    from: Uint8Array,
    hi: Uint8Array,
    add: (row: EngineRow) => void,
    then: () => void,
    limit = FIRST_PAGE_ROWS,
  ): void {
    this.#state.records.engine.scan(from, hi, limit, (failure, rows) => {
      if (this.#state.records.epoch !== this.#epoch || this.#error !== null) return;
      if (failure !== null) return this.#fail(failureText('load', failure));
      const last = rows[limit - 1];
      if (last !== undefined) {
        this.#scan(
          rowAfter(last.key),
          hi,
          add,
          then,
          nextPageRows(rows, PAGE_BYTES, PAGE_ROWS_MAX),
        );
      }
      for (const row of rows) add(row);
      if (this.#error !== null) this.#fail(this.#error);
      else if (last === undefined) then();
    });
  }

  readonly #addIndexRow = (row: EngineRow): void => {
    const error = unpackVersions(row.value, (version) => this.#add(version.key, version));
    this.#error ??= error;
  };

  readonly #addVersionRow = (row: EngineRow): void => {
    const decoded = isValidVersionRow(row.key) ? decodeVersionRow(row) : null;
    if (decoded !== null) this.#add(decoded.key, decoded.version);
    else this.#error ??= `state: invalid version row after revision ${this.#revision}`;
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

  /** Fails the load. A scan in flight then ignores its result. */
  #fail(message: string): void {
    this.#error = message;
    this.#done(message, null);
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
