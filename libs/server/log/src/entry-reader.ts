/**
 * Reads entries back from the segments, one contiguous span at a time. Each record is verified
 * against the checksum from its append or from recovery, so corrupt data is never returned.
 */
import { ConclaveError, type DiskFailure, type Index, type LogDisk } from '@conclave/base';
import type { Entry } from '@conclave/wire';
import type { EntryIndex, Segment } from './entry-index.js';
import { readEntryHeader, readRecord } from './format/group.js';

/** A span may include up to this many bytes of overwritten records between two live ones. */
const SLACK_BYTES = 64 * 1024;

export interface EntrySpan {
  readonly segment: Segment;
  /** Entries [lo, hi). */
  readonly lo: Index;
  readonly hi: Index;
  readonly offset: number;
  readonly length: number;
  /** The size of the live records, which counts against the caller's limit. */
  readonly bytes: number;
}

/**
 * Returns the longest span from `lo` in one segment within `bytesMax`. If `first`, it has at least
 * one entry.
 */
export function planSpan(
  index: EntryIndex,
  lo: Index,
  hi: Index,
  bytesMax: number,
  first: boolean,
): EntrySpan | null {
  const segment = index.find(lo);
  if (segment === null) return null;
  const offset = segment.offset(lo);
  const stop = Math.min(hi, segment.endEntry);
  let at = lo;
  let bytes = 0;
  let end = offset;
  while (at < stop) {
    const length = segment.length(at);
    const fits = bytes + length <= bytesMax && segment.offset(at) - end <= SLACK_BYTES;
    if (!fits && !(first && at === lo)) break;
    bytes += length;
    end = segment.offset(at) + length;
    at++;
  }
  if (at === lo) return null;
  return { segment, lo, hi: at, offset, length: end - offset, bytes };
}

/**
 * The expected position and checksum of a record, copied because the index may change during a
 * read.
 */
export interface ExpectedRecord {
  readonly index: Index;
  /** Relative to the span's offset. */
  readonly at: number;
  readonly length: number;
  readonly chainBefore: number;
}

export function expectedRecords(span: EntrySpan): ExpectedRecord[] {
  const out: ExpectedRecord[] = [];
  for (let index = span.lo; index < span.hi; index++) {
    out.push({
      index,
      at: span.segment.offset(index) - span.offset,
      length: span.segment.length(index),
      chainBefore: span.segment.chainBefore(index),
    });
  }
  return out;
}

/** Appends the verified entries to `out`. Returns false if the data is corrupt. */
export function parseEntries(
  bytes: Uint8Array,
  expected: readonly ExpectedRecord[],
  out: Entry[],
): boolean {
  for (const { index, at, length, chainBefore } of expected) {
    const record = readRecord(bytes, at, Math.min(at + length, bytes.length), chainBefore);
    if (record === null || record.end !== at + length) return false;
    const header = readEntryHeader(bytes, record.bodyAt, record.end);
    if (header === null || header.index !== index) return false;
    const data = bytes.subarray(header.dataAt, record.end);
    out.push({ term: header.term, index, type: header.type, data });
  }
  return true;
}

export type ReadDone = (failure: DiskFailure | null, entries: readonly Entry[]) => void;

/**
 * Reads [lo, hi), a range that the caller has validated. `released` is called after each segment
 * read. `index()` is called for every span, because a reset replaces the index.
 */
export class EntryReader {
  readonly #disk: LogDisk;
  readonly #index: () => EntryIndex;
  readonly #released: () => void;

  constructor(disk: LogDisk, index: () => EntryIndex, released: () => void) {
    this.#disk = disk;
    this.#index = index;
    this.#released = released;
  }

  read(lo: Index, hi: Index, bytesMax: number, done: ReadDone): void {
    this.#next(lo, hi, bytesMax, [], done);
  }

  readSync(lo: Index, hi: Index, bytesMax: number): Entry[] {
    const out: Entry[] = [];
    let left = bytesMax;
    for (let at = lo; at < hi;) {
      const span = planSpan(this.#index(), at, hi, left, out.length === 0);
      if (span === null) break;
      const bytes = this.#disk.readSync(span.segment.name, span.offset, span.length);
      if (!parseEntries(bytes, expectedRecords(span), out)) {
        const failure = corruptSpan(span);
        throw new ConclaveError(failure.code, failure.message);
      }
      left -= span.bytes;
      at = span.hi;
    }
    return out;
  }

  #next(lo: Index, hi: Index, left: number, out: Entry[], done: ReadDone): void {
    const span = planSpan(this.#index(), lo, hi, left, out.length === 0);
    if (span === null) {
      done(null, out);
      return;
    }
    const { segment } = span;
    const expected = expectedRecords(span);
    segment.readers++;
    this.#disk.read(segment.name, span.offset, span.length, (failure, bytes) => {
      segment.readers--;
      this.#released();
      if (failure === null && !parseEntries(bytes, expected, out)) failure = corruptSpan(span);
      if (failure !== null) done(failure, []);
      else if (span.hi < hi && left > span.bytes) {
        this.#next(span.hi, hi, left - span.bytes, out, done);
      } else done(null, out);
    });
  }
}

function corruptSpan(span: EntrySpan): DiskFailure {
  return {
    code: 'ECORRUPT',
    message:
      `WAL segment ${span.segment.name} is corrupt: entries [${span.lo}, ${span.hi}) at offset ` +
      `${span.offset} do not match what was written`,
  };
}
