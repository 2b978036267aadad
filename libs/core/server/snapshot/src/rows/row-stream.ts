import {
  type DiskFailure,
  EMPTY_BYTES,
  type EngineRow,
  type EngineSnapshot,
  assert,
  compareBytes,
  concatBytes,
  crc32c,
  joinCrc32c,
} from '@conclave/base';
import { putNumber, sizeOfNumber } from '@conclave/wire';

/**
 * The rows of a state as a byte stream. Each row, in key order, is encoded as the key length, the
 * key, the value length and the value, with varint lengths. The stream's checksum does not depend
 * on how it is split into chunks.
 *
 * A `StreamPosition` follows `rows` complete rows of `bytes` bytes, whose CRC-32C is `crc` and
 * whose last key is `lastKey`.
 */
export interface StreamPosition {
  readonly rows: number;
  readonly bytes: number;
  readonly crc: number;
  /** Null before the first row. */
  readonly lastKey: Uint8Array | null;
}

export const STREAM_START: StreamPosition = Object.freeze({
  rows: 0,
  bytes: 0,
  crc: 0,
  lastKey: null,
});

type StreamTotals = Pick<StreamPosition, 'rows' | 'bytes' | 'crc'>;

export function matchesEnd({ rows, bytes, crc }: StreamTotals, end: StreamTotals): boolean {
  return rows === end.rows && bytes === end.bytes && crc === end.crc;
}

/** Lengths stay below 2^35. */
const LENGTH_BYTES_MAX = 5;

export function sizeOfRow({ key, value }: EngineRow): number {
  return sizeOfNumber(key.length) + key.length + sizeOfNumber(value.length) + value.length;
}

/** Writes a row into `out` at `at`, and returns the end offset. */
export function writeRow({ key, value }: EngineRow, out: Uint8Array, at: number): number {
  let end = putNumber(key.length, out, at);
  out.set(key, end);
  end = putNumber(value.length, out, end + key.length);
  out.set(value, end);
  return end + value.length;
}

export function encodeRows(rows: readonly EngineRow[]): Uint8Array {
  const out = new Uint8Array(rows.reduce((bytes, row) => bytes + sizeOfRow(row), 0));
  let at = 0;
  for (const row of rows) at = writeRow(row, out, at);
  return out;
}

export const SCAN_ROWS_FIRST = 16;

export interface ScanSource extends Pick<EngineSnapshot, 'scan'> {
  /** The sizes of rows are unknown before a scan, so a server with little memory reads fewer at once. */
  scanRowsMax?(): number;
}

/**
 * Bounds the memory of a scan that expects small rows but finds large ones: 256 rows of 100 KiB are
 * 26 MB. The engine reuses its iterator for sequential scans, so larger scans are no faster.
 */
const SCAN_ROWS_MAX = 256;

/**
 * Returns the next scan's row limit for about `bytes`, given the last scan's `limit` and `rows`.
 */
export function nextScanRows(rows: readonly EngineRow[], limit: number, bytes: number): number {
  let got = 0;
  for (const row of rows) got += sizeOfRow(row);
  const fitting = got === 0 ? limit : Math.ceil((bytes / got) * rows.length);
  return Math.max(1, Math.min(fitting, 4 * limit, SCAN_ROWS_MAX));
}

/** Returns the smallest key that is greater than the row's key. */
export function keyAfter({ key }: EngineRow): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

export type ParsedRows =
  | { readonly ok: true; readonly rows: readonly EngineRow[] }
  | { readonly ok: false; readonly text: string };

/**
 * Parses rows from chunks, and buffers a row that continues in the next chunk.
 *
 * Invariant: `#partial` is empty or the start of one incomplete row.
 */
export class RowParser {
  readonly #rowBytesMax: number;
  #position: StreamPosition;
  #partial: Uint8Array = EMPTY_BYTES;
  /** The read position of `#row` and `#length`. */
  #at = 0;

  /** Rows whose encoded size exceeds `rowBytesMax` are rejected. */
  constructor(from: StreamPosition, rowBytesMax: number) {
    this.#position = from;
    this.#rowBytesMax = rowBytesMax;
  }

  /** The position after the last complete row. */
  get position(): StreamPosition {
    return this.#position;
  }

  /**
   * Whether the input so far ends at a row boundary, so that the stream can resume from `position`.
   */
  get atRowBoundary(): boolean {
    return this.#partial.length === 0;
  }

  /**
   * Returns the rows that `data` completes, as views. `crc` is the CRC-32C of `data`, if known. The
   * parser cannot be used after an error.
   */
  push(data: Uint8Array, crc: number | null = null): ParsedRows {
    const bytes = this.atRowBoundary ? data : concatBytes([this.#partial, data]);
    const rows: EngineRow[] = [];
    let end = 0;
    let lastKey = this.#position.lastKey;
    for (;;) {
      this.#at = end;
      const row = this.#row(bytes);
      if (row === null) break;
      if (typeof row === 'string') return { ok: false, text: `snapshot row: ${row}` };
      if (lastKey !== null && compareBytes(lastKey, row.key) >= 0) {
        return { ok: false, text: 'snapshot row: keys out of order' };
      }
      lastKey = row.key;
      rows.push(row);
      end = this.#at;
    }
    // Copy, because a view would retain the whole chunk.
    this.#partial = end === bytes.length ? EMPTY_BYTES : bytes.slice(end);
    if (lastKey !== null && rows.length > 0) {
      this.#position = {
        rows: this.#position.rows + rows.length,
        bytes: this.#position.bytes + end,
        crc:
          crc !== null && end === data.length && bytes === data
            ? joinCrc32c(this.#position.crc, crc, end)
            : crc32c(bytes, this.#position.crc, 0, end),
        lastKey: lastKey.slice(),
      };
    }
    return { ok: true, rows };
  }

  /** Consumes the row at `#at`. Returns null if it is incomplete, or an error message. */
  #row(bytes: Uint8Array): EngineRow | null | string {
    const start = this.#at;
    const keyLength = this.#length(bytes);
    if (keyLength === -1) return 'invalid length';
    if (keyLength === 0) return 'empty key';
    if (keyLength !== null && keyLength > this.#rowBytesMax) return 'exceeds the maximum size';
    if (keyLength === null) return null;
    const key = this.#at;
    this.#at += keyLength;
    const valueLength = this.#length(bytes);
    if (valueLength === -1) return 'invalid length';
    if (valueLength === null) return null;
    const value = this.#at;
    this.#at += valueLength;
    if (this.#at - start > this.#rowBytesMax) return 'exceeds the maximum size';
    if (this.#at > bytes.length) return null;
    return { key: bytes.subarray(key, key + keyLength), value: bytes.subarray(value, this.#at) };
  }

  /** Consumes the varint at `#at`. Returns null if it is incomplete, or -1 if it is invalid. */
  #length(bytes: Uint8Array): number | null {
    let length = 0;
    let factor = 1;
    for (let i = 0; i < LENGTH_BYTES_MAX; i++) {
      const b = bytes[this.#at++];
      if (b === undefined) return null;
      length += (b & 0x7f) * factor;
      if (b < 0x80) return b === 0 && i > 0 ? -1 : length;
      factor *= 0x80;
    }
    return -1;
  }
}

/** With one, the engine would be idle whenever the consumer is slower for a moment. */
const SLICES_AHEAD_MAX = 4;

/**
 * Iterates over the rows [lo, hi) of an engine snapshot. It reads slices of about `sliceBytes`
 * ahead of the consumer.
 */
export class RowScan {
  readonly #snapshot: ScanSource;
  readonly #hi: Uint8Array | null;
  readonly #sliceBytes: number;
  /** Called when rows arrive after `peek` returned `wait`. */
  readonly #onRows: (failure: DiskFailure | null) => void;
  #rows: readonly EngineRow[] = [];
  #at = 0;
  #from: Uint8Array;
  #sliceRows = SCAN_ROWS_FIRST;
  #scanning = false;
  /** Whether `peek` returned `wait` and no rows have arrived since. */
  #waiting = false;
  /** The slices after `#rows` that have been read. */
  readonly #ahead: (readonly EngineRow[])[] = [];
  /** Whether all rows have been read. */
  #exhausted = false;
  /** Set by `close`. Called once no scan is in flight. */
  #onIdle: (() => void) | null = null;

  constructor(
    snapshot: ScanSource,
    lo: Uint8Array,
    hi: Uint8Array | null,
    sliceBytes: number,
    onRows: (failure: DiskFailure | null) => void,
  ) {
    this.#snapshot = snapshot;
    this.#from = lo;
    this.#hi = hi;
    this.#sliceBytes = sliceBytes;
    this.#onRows = onRows;
  }

  /** Returns the next row without consuming it. */
  peek(): EngineRow | 'wait' | 'end' {
    for (;;) {
      const row = this.#rows[this.#at];
      if (row !== undefined) return row;
      const next = this.#ahead.shift();
      if (next !== undefined) {
        this.#take(next);
        continue;
      }
      if (this.#exhausted) return 'end';
      this.#waiting = true;
      this.#scan();
      return 'wait';
    }
  }

  skip(): void {
    this.#at++;
  }

  /** Stops reading. `idle` is called once no scan is in flight and the snapshot may be released. */
  close(idle: () => void): void {
    assert(this.#onIdle === null, 'a scan is closed once');
    this.#onIdle = idle;
    if (!this.#scanning) idle();
  }

  #scan(): void {
    if (this.#scanning || this.#exhausted || this.#ahead.length === SLICES_AHEAD_MAX) return;
    this.#scanning = true;
    const limit = Math.min(this.#sliceRows, this.#snapshot.scanRowsMax?.() ?? Infinity);
    this.#snapshot.scan(this.#from, this.#hi, limit, (failure, rows) => {
      this.#scanning = false;
      if (this.#onIdle !== null) return this.#onIdle();
      if (failure !== null) return this.#onRows(failure);
      this.#exhausted = rows.length < limit;
      const last = rows[rows.length - 1];
      if (last !== undefined) this.#from = keyAfter(last);
      this.#sliceRows = nextScanRows(rows, limit, this.#sliceBytes);
      this.#ahead.push(rows);
      this.#scan();
      if (!this.#waiting) return;
      this.#waiting = false;
      this.#onRows(null);
    });
  }

  #take(rows: readonly EngineRow[]): void {
    this.#rows = rows;
    this.#at = 0;
    this.#scan();
  }
}
