/**
 * A size-bounded cache of the most recently written records, which are the most likely to be read.
 *
 * It is a FIFO list of segments, each with one buffer and arrays of positions. A record costs one
 * copy and three numbers, and no object for the garbage collector to trace. Eviction drops a whole
 * segment. Older records that are read often live in the `RecordCache` instead.
 *
 * Invariants: records are added in (main, sub) order. Segments are never empty. Stored bytes are
 * never modified.
 */
import { type Revision, assert } from '@conclave/base';

const SEGMENT_BYTES_MAX = 256 * 1024;
/** The minimum number of segments, so that one eviction drops a small share of the cache. */
const SEGMENTS_MIN = 8;
/** Three numbers per record. */
const POSITION_BYTES = 24;

interface Segment {
  readonly bytes: Uint8Array;
  readonly mains: Revision[];
  readonly subs: number[];
  /** The end offset of each record, which is also the start of the next. */
  readonly ends: number[];
  used: number;
}

export class WriteCache {
  readonly #bytesMax: number;
  readonly #segmentBytes: number;
  #segments: Segment[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#segmentBytes = Math.min(SEGMENT_BYTES_MAX, Math.floor(bytesMax / SEGMENTS_MIN));
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Caches a copy of the record, unless it is larger than a segment. */
  add(main: Revision, sub: number, record: Uint8Array): void {
    const { length } = record;
    if (length > this.#segmentBytes) return;
    let segment = this.#segments[this.#segments.length - 1];
    if (segment === undefined || segment.used + length > this.#segmentBytes)
      segment = this.#begin();
    const { mains, subs, ends, bytes, used } = segment;
    const last = mains.length - 1;
    const isAscending = last < 0 || order(segment, last, main, sub) < 0;
    assert(isAscending, 'written records come in order');
    bytes.set(record, used);
    segment.used = used + length;
    mains.push(main);
    subs.push(sub);
    ends.push(segment.used);
    this.#bytes += POSITION_BYTES;
  }

  /** Returns a view of the record. Do not retain it, because it references the whole segment. */
  get(main: Revision, sub: number): Uint8Array | null {
    const segment = this.#segmentOf(main, sub);
    if (segment === null) return null;
    const at = findRecord(segment, main, sub);
    if (at < 0) return null;
    const begin = at === 0 ? 0 : (segment.ends[at - 1] as number);
    return new Uint8Array(segment.bytes.buffer, begin, (segment.ends[at] as number) - begin);
  }

  clear(): void {
    this.#segments = [];
    this.#bytes = 0;
  }

  #begin(): Segment {
    const bytes = new Uint8Array(this.#segmentBytes);
    const segment: Segment = { bytes, mains: [], subs: [], ends: [], used: 0 };
    this.#segments.push(segment);
    this.#bytes += this.#segmentBytes;
    while (this.#bytes > this.#bytesMax) {
      const oldest = this.#segments.shift();
      assert(oldest !== undefined && oldest !== segment, 'the cache fits one segment');
      this.#bytes -= this.#segmentBytes + (oldest as Segment).ends.length * POSITION_BYTES;
    }
    return segment;
  }

  /** Returns the last segment that starts at or before (main, sub). */
  #segmentOf(main: Revision, sub: number): Segment | null {
    let lo = 0;
    let hi = this.#segments.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if (order(this.#segments[mid] as Segment, 0, main, sub) <= 0) lo = mid + 1;
      else hi = mid;
    }
    return lo === 0 ? null : (this.#segments[lo - 1] as Segment);
  }
}

/** Compares the revision of record `at` with (main, sub). */
function order(segment: Segment, at: number, main: Revision, sub: number): number {
  const byMain = (segment.mains[at] as Revision) - main;
  return byMain !== 0 ? byMain : (segment.subs[at] as number) - sub;
}

/** Returns the record's position, or -1. The first guess assumes one record per revision. */
function findRecord(segment: Segment, main: Revision, sub: number): number {
  const { mains } = segment;
  const guess = main - (mains[0] as Revision);
  if (guess < mains.length && order(segment, guess, main, sub) === 0) return guess;
  let lo = 0;
  let hi = mains.length;
  while (lo < hi) {
    const mid = (lo + hi) >>> 1;
    if (order(segment, mid, main, sub) < 0) lo = mid + 1;
    else hi = mid;
  }
  return lo < mains.length && order(segment, lo, main, sub) === 0 ? lo : -1;
}
