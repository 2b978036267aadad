/**
 * Presents a state in format 1, for a snapshot that is sent to a member of an earlier release.
 *
 * Such a member cannot load the index rows of later formats. The view hides them, and derives one
 * format 1 index row from each version row instead. It also hides the finished compaction, because
 * format 1 stores index rows with it. The receiver repeats that compaction.
 */
import {
  type DiskFailure,
  type EngineReader,
  type EngineRow,
  assert,
  compareBytes,
  equalBytes,
} from '@conclave/base';
import { decodeVersionRow, legacyIndexRow } from '../encoding/packed-version.js';
import {
  CHECKPOINT_KIND,
  FIRST_PAGE_ROWS,
  INDEX_KIND,
  LEGACY_FORMAT,
  VERSION_KIND,
  copiedIndexRow,
  decodeNumber,
  encodeNumber,
  metaRow,
  nextPageRows,
  rowAfter,
  versionRow,
} from '../encoding/rows.js';

const PAGE_BYTES = 1024 * 1024;
const PAGE_ROWS_MAX = 256;
const FORMAT_ROW = metaRow('format');
const HIDDEN_ROWS = [metaRow('checkpoint'), metaRow('finished')];
const BOUNDARIES = [INDEX_KIND, INDEX_KIND + 1, CHECKPOINT_KIND, CHECKPOINT_KIND + 1];

type ScanDone = (failure: DiskFailure | null, rows: readonly EngineRow[]) => void;

/** Returns a view of `reader`, which must not change. Index rows can be scanned but not got. */
export function legacyRows(reader: EngineReader): EngineReader {
  return {
    get(keys, done) {
      assert(!keys.some((key) => key[0] === INDEX_KIND), 'legacy index rows are only scanned');
      reader.get(keys, (failure, values) => {
        const convert = (value: Uint8Array | null, i: number): Uint8Array | null =>
          value && legacyValue({ key: keys[i] as Uint8Array, value });
        done(failure, values.map(convert));
      });
    },
    scan: (lo, hi, limit, done) => new LegacyScan(reader, hi, limit, done).read(lo),
  };
}

/** Returns null for a hidden row. */
function legacyValue({ key, value }: EngineRow): Uint8Array | null {
  if (key[0] === CHECKPOINT_KIND || HIDDEN_ROWS.some((row) => equalBytes(row, key))) return null;
  return equalBytes(key, FORMAT_ROW) ? encodeNumber(LEGACY_FORMAT) : value;
}

/** Collects the rows of one scan, which may take several scans of the underlying reader. */
class LegacyScan {
  readonly #reader: EngineReader;
  readonly #hi: Uint8Array | null;
  readonly #limit: number;
  readonly #done: ScanDone;
  readonly #rows: EngineRow[] = [];

  constructor(reader: EngineReader, hi: Uint8Array | null, limit: number, done: ScanDone) {
    this.#reader = reader;
    this.#hi = hi;
    this.#limit = limit;
    this.#done = done;
  }

  read(lo: Uint8Array): void {
    const kind = lo[0] ?? 0;
    if (kind === CHECKPOINT_KIND) this.read(Uint8Array.of(kind + 1));
    else if (kind === INDEX_KIND) this.#readVersions(firstVersionRow(lo), FIRST_PAGE_ROWS);
    else this.#readStored(lo, BOUNDARIES.find((boundary) => boundary > kind) ?? null);
  }

  #readStored(lo: Uint8Array, boundary: number | null): void {
    const hi = boundary === null ? this.#hi : Uint8Array.of(boundary);
    const limit = this.#limit - this.#rows.length;
    this.#reader.scan(lo, hi, limit, (failure, rows) => {
      if (failure !== null) return this.#done(failure, []);
      for (const row of rows) {
        const value = legacyValue(row);
        if (value !== null && !this.#add(row.key, value)) return;
      }
      const last = rows[limit - 1];
      if (last !== undefined) this.#readStored(rowAfter(last.key), boundary);
      else if (boundary !== null && limit > 0) this.read(Uint8Array.of(boundary));
      else this.#done(null, this.#rows);
    });
  }

  #readVersions(lo: Uint8Array, pageRows: number): void {
    const limit = Math.min(pageRows, this.#limit - this.#rows.length);
    this.#reader.scan(lo, Uint8Array.of(VERSION_KIND + 1), limit, (failure, rows) => {
      if (failure !== null) return this.#done(failure, []);
      for (const row of rows) {
        const decoded = decodeVersionRow(row);
        if (decoded === null) {
          return this.#done({ code: 'ECORRUPT', message: 'cannot decode a stored version' }, []);
        }
        const { key, version } = decoded;
        if (!this.#add(copiedIndexRow(version.main, version.sub), legacyIndexRow(key, version)))
          return;
      }
      const last = rows[limit - 1];
      if (last === undefined) this.read(Uint8Array.of(INDEX_KIND + 1));
      else this.#readVersions(rowAfter(last.key), nextPageRows(rows, PAGE_BYTES, PAGE_ROWS_MAX));
    });
  }

  /** Adds a row. Returns false if that completed the scan. */
  #add(key: Uint8Array, value: Uint8Array): boolean {
    const isInside = this.#hi === null || compareBytes(key, this.#hi) < 0;
    if (isInside && this.#rows.push({ key, value }) < this.#limit) return true;
    this.#done(null, this.#rows);
    return false;
  }
}

/** Returns the lower bound of the version rows whose index rows are at or after `lo`. */
function firstVersionRow(lo: Uint8Array): Uint8Array {
  const padded = new Uint8Array(17);
  padded.set(lo.subarray(0, padded.length));
  const sub = decodeNumber(padded.subarray(9)) + (lo.length > padded.length ? 1 : 0);
  return versionRow(decodeNumber(padded.subarray(1, 9)), sub, false);
}
