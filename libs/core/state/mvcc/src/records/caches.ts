/**
 * The caches of records that are read often, and of records that were just written. Large lists have
 * their own (range-cache.ts).
 */
import { type Revision, assert } from '@conclave/base';
import { Slab } from '../encoding/record.js';

// A size-bounded cache of records that were read from the engine.
//
// Two generations of maps approximate LRU. A hit in the old map moves the record to the young map.
// When the young map reaches half the limit, it replaces the old map. Records are copied, because
// they may be views that keep a larger buffer alive.

/** Estimated memory per record in addition to its bytes: two map entries and the array header. */
const OVERHEAD_BYTES = 180;

export type RecordId = number | string;

const SUBS = 8192;
const MAINS = 2 ** 40;

/**
 * Returns a map key for (main, sub). Small numbers are the cheapest keys, so a string is used only
 * for huge transactions or revisions.
 */
export function recordId(main: Revision, sub: number): RecordId {
  if (sub === 0) return main;
  return sub < SUBS && main < MAINS ? -(main * SUBS + sub) : `${main}.${sub}`;
}

export class RecordCache {
  #bytesMax: number;
  readonly #slab = new Slab();
  #young = new Map<RecordId, Uint8Array>();
  #old = new Map<RecordId, Uint8Array>();
  #youngBytes = 0;
  #oldBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** An upper bound, because promoted records are counted in both maps. */
  get bytes(): number {
    return this.#youngBytes + this.#oldBytes;
  }

  get(main: Revision, sub: number): Uint8Array | null {
    const id = recordId(main, sub);
    const young = this.#young.get(id);
    if (young !== undefined) return young;
    const old = this.#old.get(id);
    if (old === undefined) return null;
    this.#old.delete(id);
    const copy = this.#slab.copy(old);
    this.#add(id, copy);
    return copy;
  }

  put(main: Revision, sub: number, record: Uint8Array): void {
    const id = recordId(main, sub);
    if (!this.#young.has(id)) this.#add(id, this.#slab.copy(record));
  }

  resize(bytesMax: number): void {
    const isSmaller = bytesMax < this.#bytesMax;
    this.#bytesMax = bytesMax;
    if (!isSmaller || this.bytes <= bytesMax) return;
    if (this.#youngBytes > bytesMax) return this.clear();
    this.#old.clear();
    this.#oldBytes = 0;
  }

  clear(): void {
    this.#young.clear();
    this.#old.clear();
    this.#youngBytes = 0;
    this.#oldBytes = 0;
  }

  #add(id: RecordId, record: Uint8Array): void {
    this.#young.set(id, record);
    this.#youngBytes += record.length + OVERHEAD_BYTES;
    if (this.#youngBytes * 2 <= this.#bytesMax) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#oldBytes = this.#youngBytes;
    this.#youngBytes = 0;
  }
}

// A size-bounded cache of the most recently written records, which are the most likely to be read.
//
// It is a FIFO list of segments, each with one buffer and arrays of positions. A record costs one
// copy and three numbers, and no object for the garbage collector to trace. Eviction drops a whole
// segment. Older records that are read often live in the `RecordCache` instead.
//
// The cache exceeds `UNREAD_BYTES_MAX` only while reads request its oldest segment or recently
// evicted records, so a member that serves no reads does not fill it.
//
// Invariants: records are added in (main, sub) order. Segments are never empty. No view of a segment
// leaves the cache, because evicted segments are overwritten.

const SEGMENT_BYTES_MAX = 256 * 1024;
/** The minimum number of segments, so that one eviction drops a small share of the cache. */
const SEGMENTS_MIN = 8;
const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/** Reads have stopped if this many segments were written without one. */
const IDLE_SEGMENTS = 8;
/** Three numbers per record. */
const POSITION_BYTES = 24;

interface WriteSegment {
  readonly bytes: Uint8Array;
  readonly mains: Revision[];
  readonly subs: number[];
  /** The end offset of each record, which is also the start of the next. */
  readonly ends: number[];
  used: number;
  isRead: boolean;
}

export class WriteCache {
  #bytesMax: number;
  readonly #unreadBytesMax: number;
  readonly #segmentBytes: number;
  readonly #slab = new Slab();
  #segments: WriteSegment[] = [];
  /** The first revision of each segment, so that a search does not visit the segments. */
  #firstMains: Revision[] = [];
  #bytes = 0;
  #segmentsSinceRead = 0;

  constructor(bytesMax: number, unreadBytesMax = UNREAD_BYTES_MAX) {
    this.#unreadBytesMax = unreadBytesMax;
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
      segment = this.#begin(main);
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

  /** Returns a copy of the record. */
  get(main: Revision, sub: number): Uint8Array | null {
    const segment = this.#segmentOf(main, sub);
    if (segment === null) {
      if (this.#wouldHold(main)) this.#markRead(this.#segments[0] as WriteSegment);
      return null;
    }
    const at = findRecord(segment, main, sub);
    if (at < 0) return null;
    this.#markRead(segment);
    const begin = at === 0 ? 0 : (segment.ends[at - 1] as number);
    return this.#slab.copy(segment.bytes.subarray(begin, segment.ends[at]));
  }

  /** Evicts the oldest segments, but not the newest. */
  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    // The positions of the newest segment may exceed the size until the next one begins.
    const newestBytes = (this.#segments.at(-1)?.ends.length ?? 0) * POSITION_BYTES;
    while (this.#segments.length > 1 && this.#bytes - newestBytes > bytesMax) this.#evictOldest();
  }

  clear(): void {
    this.#segments = [];
    this.#firstMains = [];
    this.#bytes = 0;
  }

  #markRead(segment: WriteSegment): void {
    segment.isRead = true;
    this.#segmentsSinceRead = 0;
  }

  /** Estimates whether an evicted revision would still be cached at the full size. */
  #wouldHold(main: Revision): boolean {
    const mains = this.#firstMains;
    if (mains.length === 0) return false;
    const newest = mains[mains.length - 1] as Revision;
    return (newest - main) * this.#bytes < (newest - (mains[0] as Revision)) * this.#bytesMax;
  }

  /** Starts a segment. It reuses an evicted buffer, which only a full collection would free. */
  #begin(main: Revision): WriteSegment {
    const segments = this.#segments;
    let bytes: Uint8Array | null = null;
    this.#bytes += this.#segmentBytes;
    const isIdle = ++this.#segmentsSinceRead > IDLE_SEGMENTS;
    const unreadBytesMax = Math.min(this.#bytesMax, this.#unreadBytesMax);
    for (let oldest = segments[0]; oldest !== undefined; oldest = segments[0]) {
      if (this.#bytes <= (oldest.isRead && !isIdle ? this.#bytesMax : unreadBytesMax)) break;
      this.#evictOldest();
      bytes = oldest.bytes;
    }
    bytes ??= new Uint8Array(this.#segmentBytes);
    const segment: WriteSegment = { bytes, mains: [], subs: [], ends: [], used: 0, isRead: false };
    segments.push(segment);
    this.#firstMains.push(main);
    return segment;
  }

  #evictOldest(): void {
    const oldest = this.#segments.shift() as WriteSegment;
    this.#firstMains.shift();
    this.#bytes -= this.#segmentBytes + oldest.ends.length * POSITION_BYTES;
  }

  /** Returns the last segment that starts at or before (main, sub). */
  #segmentOf(main: Revision, sub: number): WriteSegment | null {
    let lo = 0;
    let hi = this.#segments.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      const byMain = (this.#firstMains[mid] as Revision) - main;
      if ((byMain || order(this.#segments[mid] as WriteSegment, 0, main, sub)) <= 0) lo = mid + 1;
      else hi = mid;
    }
    return lo === 0 ? null : (this.#segments[lo - 1] as WriteSegment);
  }
}

/** Compares the revision of record `at` with (main, sub). */
function order(segment: WriteSegment, at: number, main: Revision, sub: number): number {
  const byMain = (segment.mains[at] as Revision) - main;
  return byMain !== 0 ? byMain : (segment.subs[at] as number) - sub;
}

/** Returns the record's position, or -1. The first guess assumes one record per revision. */
function findRecord(segment: WriteSegment, main: Revision, sub: number): number {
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
