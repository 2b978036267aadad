/**
 * The in-memory index of the log: each entry's segment, offset and length (12 bytes per entry), and
 * the terms as runs. Entry data stays on disk.
 *
 * Invariant: indexes are contiguous across all non-empty segments. Adding an entry at or below the
 * last index removes the entries from that index on.
 */
import {
  ConclaveError,
  type DiskFailure,
  type Index,
  type LogDisk,
  type Term,
  assert,
  assertDefined,
  assertEq,
  assertLe,
} from '@conclave/base';
import type { Entry } from '@conclave/wire';
import { readEntryHeader, readRecord } from './format/group.js';
import { SEGMENT_HEADER_BYTES } from './format/segment-header.js';

/** The index of one segment file. */
export class Segment {
  readonly sequence: number;
  readonly name: string;
  /** Live entries are [firstEntry, firstEntry + count); older records in the file were overwritten. */
  firstEntry: Index = 0;
  count = 0;
  /** The number of reads in flight. The file is not removed while there are any. */
  readers = 0;
  /** The offset after the last durable group. */
  end = SEGMENT_HEADER_BYTES;
  /** Whether the file is lost or altered. Nothing more is written to it. */
  isDamaged = false;
  #offsets = new Uint32Array(64);
  #lengths = new Uint32Array(64);
  /** The chained checksum before each record, which allows a single record to be verified. */
  #chains = new Uint32Array(64);

  constructor(sequence: number, name: string) {
    this.sequence = sequence;
    this.name = name;
  }

  get endEntry(): Index {
    return this.firstEntry + this.count;
  }

  push(index: Index, offset: number, length: number, chainBefore: number): void {
    if (this.count === 0) this.firstEntry = index;
    assertEq(index, this.endEntry, 'entries of a segment are contiguous');
    if (this.count === this.#offsets.length) this.#grow();
    this.#offsets[this.count] = offset;
    this.#lengths[this.count] = length;
    this.#chains[this.count] = chainBefore;
    this.count++;
  }

  /** Removes the entries from `index` on. */
  truncate(index: Index): void {
    if (index < this.endEntry) this.count = Math.max(0, index - this.firstEntry);
  }

  offset(index: Index): number {
    return this.#offsets[this.#at(index)] as number;
  }

  /** The length of the whole record. */
  length(index: Index): number {
    return this.#lengths[this.#at(index)] as number;
  }

  chainBefore(index: Index): number {
    return this.#chains[this.#at(index)] as number;
  }

  #at(index: Index): number {
    assertLe(this.firstEntry, index, 'entry is in the segment');
    assert(index < this.endEntry, 'entry is in the segment');
    return index - this.firstEntry;
  }

  #grow(): void {
    this.#offsets = doubled(this.#offsets);
    this.#lengths = doubled(this.#lengths);
    this.#chains = doubled(this.#chains);
  }
}

export class EntryIndex {
  readonly segments: Segment[] = [];
  /** Runs of entries with the same term, in ascending order. */
  readonly #runs: { readonly first: Index; readonly term: Term }[] = [];
  /** The index of the last entry, or of the one before the first if the log is empty. */
  lastIndex: Index;
  lastTerm: Term;

  /** Creates an empty index that continues after the given entry. */
  constructor(lastIndex: Index, lastTerm: Term) {
    this.lastIndex = lastIndex;
    this.lastTerm = lastTerm;
  }

  get active(): Segment {
    return assertDefined(this.segments[this.segments.length - 1], 'log has a segment');
  }

  /** The index of the first entry on disk, or lastIndex + 1 if there is none. */
  get firstEntry(): Index {
    for (const segment of this.segments) if (segment.count > 0) return segment.firstEntry;
    return this.lastIndex + 1;
  }

  /** The segment that holds `index`, or null. */
  find(index: Index): Segment | null {
    for (let i = this.segments.length - 1; i >= 0; i--) {
      const segment = this.segments[i] as Segment;
      if (segment.count > 0 && index >= segment.firstEntry) {
        return index < segment.endEntry ? segment : null;
      }
    }
    return null;
  }

  /** The last entry before the newest segments that hold at most `bytes`, or 0 if there is none. */
  lastEntryBeyond(bytes: number): Index {
    let total = 0;
    for (let i = this.segments.length - 1; i >= 0; i--) {
      const segment = this.segments[i] as Segment;
      if (segment.count === 0) continue;
      const last = segment.endEntry - 1;
      total += segment.offset(last) + segment.length(last);
      if (total > bytes && segment !== this.active) return last;
    }
    return 0;
  }

  /** The last entry in or before a damaged segment, or 0 if there is none. */
  get lastDamagedEntry(): Index {
    let [last, damaged] = [0, 0];
    for (const segment of this.segments) {
      if (segment.count > 0) last = segment.endEntry - 1;
      if (segment.isDamaged) damaged = last;
    }
    return damaged;
  }

  /** The term of an entry on disk, or null. */
  term(index: Index): Term | null {
    if (index > this.lastIndex || index < this.firstEntry) return null;
    let lo = 0;
    let hi = this.#runs.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if ((this.#runs[mid] as { first: Index }).first <= index) lo = mid + 1;
      else hi = mid;
    }
    return lo === 0 ? null : (this.#runs[lo - 1] as { term: Term }).term;
  }

  /** The term of the entry before `index`, or 0 if it is unknown. */
  termBefore(index: Index): Term {
    if (index - 1 === this.lastIndex) return this.lastTerm;
    return this.term(index - 1) ?? 0;
  }

  /** Records an entry written to the active segment, replacing any entries from its index on. */
  push(index: Index, term: Term, offset: number, length: number, chainBefore: number): void {
    assertLe(index, this.lastIndex + 1, 'no gap in the log');
    if (index <= this.lastIndex) this.#truncate(index);
    this.active.push(index, offset, length, chainBefore);
    const run = this.#runs[this.#runs.length - 1];
    if (run === undefined || run.term !== term) this.#runs.push({ first: index, term });
    this.lastIndex = index;
    this.lastTerm = term;
  }

  /** Removes the oldest segment from the index. The caller deletes its file. */
  dropOldest(): Segment {
    assert(this.segments.length > 1, 'the active segment is never dropped');
    const segment = this.segments.shift() as Segment;
    const first = this.firstEntry;
    while (this.#runs.length > 1 && (this.#runs[1] as { first: Index }).first <= first) {
      this.#runs.shift();
    }
    return segment;
  }

  #truncate(index: Index): void {
    for (const segment of this.segments) segment.truncate(index);
    while (this.#runs.length > 0) {
      if ((this.#runs[this.#runs.length - 1] as { first: Index }).first < index) break;
      this.#runs.pop();
    }
  }
}

function doubled(array: Uint32Array): Uint32Array<ArrayBuffer> {
  const grown = new Uint32Array(array.length * 2);
  grown.set(array);
  return grown;
}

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

/** Called after a read from `segment`, with the damage that it found. */
export type SegmentReleased = (segment: Segment, damage: string | null) => void;

export type ReadDone = (failure: DiskFailure | null, entries: readonly Entry[]) => void;

/**
 * Reads entries back from the segments, one contiguous span at a time. Each record is verified
 * against the checksum from its append or from recovery, so corrupt data is never returned.
 *
 * Reads [lo, hi), a range that the caller has validated. `released` is called after each segment
 * read. `index()` is called for every span, because a reset replaces the index.
 */
export class EntryReader {
  readonly #disk: LogDisk;
  readonly #index: () => EntryIndex;
  readonly #released: SegmentReleased;

  constructor(disk: LogDisk, index: () => EntryIndex, released: SegmentReleased) {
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
      const isDamaged = failure === null && !parseEntries(bytes, expected, out);
      const damage = isDamaged ? corruptSpan(span) : null;
      this.#released(segment, damage?.message ?? null);
      failure ??= damage;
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
