/**
 * The three caches of records, which `RecordStore` consults before the engine. Each suits one access
 * pattern: keys that are read often, keys that were just written, and large lists.
 */
import { type Revision, assert } from '@conclave/base';
import { Slab } from '../encoding/record.js';

// A size-bounded cache of records that were read from the engine.
//
// Two generations of maps approximate LRU. A hit in the old map moves the record to the young map.
// When the young map reaches half the limit, it replaces the old map. Records are copied, because
// they may be views that keep a larger buffer alive.

/** Estimated memory per record in addition to its bytes: two map entries and the array header. */
const OVERHEAD_BYTES = 160;

export type RecordId = number | string;

const SUBS = 8192;
const MAINS = 2 ** 40;

/**
 * Returns a map key for (main, sub). Small numbers are the cheapest keys, so a string is used only
 * for huge transactions or revisions.
 */
function recordId(main: Revision, sub: number): RecordId {
  if (sub === 0) return main;
  return sub < SUBS && main < MAINS ? -(main * SUBS + sub) : `${main}.${sub}`;
}

export class RecordCache {
  readonly #bytesMax: number;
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
// The cache exceeds `UNREAD_BYTES_MAX` only while reads continue and its oldest segment has been
// read, so a member that serves no reads does not fill it.
//
// Invariants: records are added in (main, sub) order. Segments are never empty. A segment that has
// been read is never overwritten, because the caller may still hold a view of it.

const SEGMENT_BYTES_MAX = 256 * 1024;
/** The minimum number of segments, so that one eviction drops a small share of the cache. */
const SEGMENTS_MIN = 8;
const UNREAD_BYTES_MAX = 32 * 1024 * 1024;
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
  readonly #bytesMax: number;
  readonly #unreadBytesMax: number;
  readonly #segmentBytes: number;
  #segments: WriteSegment[] = [];
  #bytes = 0;
  #segmentsSinceRead = 0;

  constructor(bytesMax: number, unreadBytesMax = UNREAD_BYTES_MAX) {
    this.#unreadBytesMax = Math.min(bytesMax, unreadBytesMax);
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
    segment.isRead = true;
    this.#segmentsSinceRead = 0;
    const begin = at === 0 ? 0 : (segment.ends[at - 1] as number);
    return new Uint8Array(segment.bytes.buffer, begin, (segment.ends[at] as number) - begin);
  }

  clear(): void {
    this.#segments = [];
    this.#bytes = 0;
  }

  /** Starts a segment. It reuses an evicted buffer, which only a full collection would free. */
  #begin(): WriteSegment {
    const segments = this.#segments;
    let bytes: Uint8Array | null = null;
    this.#bytes += this.#segmentBytes;
    const isIdle = ++this.#segmentsSinceRead > IDLE_SEGMENTS;
    for (let oldest = segments[0]; oldest !== undefined; oldest = segments[0]) {
      if (this.#bytes <= (oldest.isRead && !isIdle ? this.#bytesMax : this.#unreadBytesMax)) break;
      segments.shift();
      this.#bytes -= this.#segmentBytes + oldest.ends.length * POSITION_BYTES;
      if (!oldest.isRead) bytes = oldest.bytes;
    }
    bytes ??= new Uint8Array(this.#segmentBytes);
    const segment: WriteSegment = { bytes, mains: [], subs: [], ends: [], used: 0, isRead: false };
    segments.push(segment);
    return segment;
  }

  /** Returns the last segment that starts at or before (main, sub). */
  #segmentOf(main: Revision, sub: number): WriteSegment | null {
    let lo = 0;
    let hi = this.#segments.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if (order(this.#segments[mid] as WriteSegment, 0, main, sub) <= 0) lo = mid + 1;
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

// Caches the records that large ranges read, using memory that the other caches leave free. Clients
// tend to repeat large lists, and an engine read costs much more than a copy.
//
// Records are appended to segments and indexed by a table. With LRU eviction, a range larger than
// the cache would evict each segment just before reading it. Eviction therefore uses the CLOCK
// algorithm: a referenced segment is retained, and the records that would replace it are not
// cached. Most of an oversized range then hits, and a different range takes over the cache on its
// second read.
//
// Invariant: the table contains exactly the records in the segments.

const SEGMENT_BYTES = 256 * 1024;
const SEGMENTS_MAX = 4_096;
/** Larger records are not cached, because the engine's overhead per row is small for them. */
const RECORD_BYTES_MAX = 16 * 1024;
/** The length prefix of each record. */
const LENGTH_BYTES = 2;
/** Estimated memory per record in addition to its bytes. */
const TABLE_ENTRY_BYTES = 64;
/** The table is sharded to keep each rehash short. */
const TABLES = 64;

interface RangeSegment {
  readonly bytes: Uint8Array;
  readonly ids: RecordId[];
  used: number;
  /** Whether the segment was filled or read since the clock hand last passed it. */
  isReferenced: boolean;
}

export class RangeCache {
  #bytesMax = 0;
  #count = 0;
  /** Maps a record to its segment number * `SEGMENT_BYTES` + its offset in that segment. */
  readonly #tables = Array.from({ length: TABLES }, () => new Map<RecordId, number>());
  readonly #segments: RangeSegment[] = [];
  /** The segment being filled, or -1. */
  #last = -1;
  /** The clock hand: the next candidate for eviction. */
  #hand = 0;
  /** Bytes to skip before the next eviction attempt. */
  #skipBytes = 0;

  get bytes(): number {
    return this.#segments.length * SEGMENT_BYTES + this.#count * TABLE_ENTRY_BYTES;
  }

  /** Sets the size limit and evicts segments that exceed it. */
  limit(bytes: number): void {
    this.#bytesMax = bytes;
    while (this.#segments.length > 0 && this.bytes > bytes) {
      this.#evict(this.#segments.pop() as RangeSegment);
      if (this.#last === this.#segments.length) this.#last = -1;
    }
  }

  /** Returns a view of the record. Do not retain it, because it references the whole segment. */
  get(main: Revision, sub: number): Uint8Array | null {
    if (this.#count === 0) return null;
    const id = recordId(main, sub);
    const address = this.#tableOf(id).get(id);
    if (address === undefined) return null;
    const at = address % SEGMENT_BYTES;
    const segment = this.#segments[(address - at) / SEGMENT_BYTES] as RangeSegment;
    segment.isReferenced = true;
    const { bytes } = segment;
    const length = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
    return new Uint8Array(bytes.buffer, at + LENGTH_BYTES, length);
  }

  /** Caches a copy of the record and returns a view of it, or returns `record` if not cached. */
  add(main: Revision, sub: number, record: Uint8Array): Uint8Array {
    const { length } = record;
    if (length >= RECORD_BYTES_MAX) return record;
    const id = recordId(main, sub);
    const table = this.#tableOf(id);
    if (table.has(id) || !this.#reserve(LENGTH_BYTES + length)) return record;
    const segment = this.#segments[this.#last] as RangeSegment;
    const { bytes, used: at } = segment;
    bytes[at] = length & 255;
    bytes[at + 1] = length >> 8;
    bytes.set(record, at + LENGTH_BYTES);
    segment.used = at + LENGTH_BYTES + length;
    segment.ids.push(id);
    table.set(id, this.#last * SEGMENT_BYTES + at);
    this.#count++;
    return new Uint8Array(bytes.buffer, at + LENGTH_BYTES, length);
  }

  clear(): void {
    const bytesMax = this.#bytesMax;
    this.limit(0);
    this.#bytesMax = bytesMax;
  }

  /** Ensures that `bytes` fit in the current segment. Returns false if they are not admitted. */
  #reserve(bytes: number): boolean {
    const last = this.#segments[this.#last];
    if (last !== undefined && last.used + bytes <= SEGMENT_BYTES) return true;
    if (this.#skipBytes > 0) {
      this.#skipBytes -= bytes;
      return false;
    }
    const segments = this.#segments;
    const isFull = this.bytes + SEGMENT_BYTES > this.#bytesMax || segments.length === SEGMENTS_MAX;
    if (!isFull) {
      this.#last = segments.length;
    } else {
      if (segments.length === 0) return false;
      const at = this.#hand % segments.length;
      const oldest = segments[at] as RangeSegment;
      this.#hand = at + 1;
      if (oldest.isReferenced) {
        oldest.isReferenced = false;
        this.#skipBytes = SEGMENT_BYTES;
        return false;
      }
      this.#evict(oldest);
      this.#last = at;
    }
    // Never reuse an evicted buffer, because responses in flight may still reference it.
    const buffer = new Uint8Array(SEGMENT_BYTES);
    segments[this.#last] = { bytes: buffer, ids: [], used: 0, isReferenced: true };
    return true;
  }

  #evict(segment: RangeSegment): void {
    for (const id of segment.ids) {
      const isKnown = this.#tableOf(id).delete(id);
      assert(isKnown, 'range cache: every record of a segment is in the table');
    }
    this.#count -= segment.ids.length;
  }

  #tableOf(id: RecordId): Map<RecordId, number> {
    const number = typeof id === 'number' ? Math.abs(id) : 0;
    return this.#tables[number % TABLES] as Map<RecordId, number>;
  }
}
