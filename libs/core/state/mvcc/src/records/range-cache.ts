/**
 * Caches the records that large ranges read, using memory that the other caches leave free. Clients
 * tend to repeat large lists, and an engine read costs much more than a copy. A record is
 * cached in the form in which it was read, which may be compressed.
 *
 * Records are appended to segments and indexed by a table. With LRU eviction, a range larger than
 * the cache would evict each segment just before reading it. Eviction therefore uses the CLOCK
 * algorithm: a referenced segment is retained, and the records that would replace it are not
 * cached. A full turn of the hand takes as many missed bytes as the store holds, so one list of any
 * size evicts no referenced segment.
 *
 * Invariant: the table contains exactly the records in the segments.
 */
import { CompressedValue, type Revision, type StoredValue, assert, hasRoom } from '@conclave/base';
import { type RecordId, recordId } from './caches.js';

const SEGMENT_BYTES = 256 * 1024;
/** Keeps addresses below 2 ** 31, which V8 stores without an object. */
const SEGMENTS_MAX = 8_192;
/** Larger records are not cached, because the engine's overhead per row is small for them. */
const RECORD_BYTES_MAX = 16 * 1024;
/** Each record starts with its stored length in 2 bytes, and its decompressed length or 0 in 4. */
const HEADER_BYTES = 6;
/** Estimated memory per record in addition to its bytes. */
const TABLE_ENTRY_BYTES = 64;
/** The table is sharded to keep each rehash short. */
const TABLES = 64;

interface RangeSegment {
  readonly bytes: Uint8Array;
  readonly headers: DataView;
  readonly ids: RecordId[];
  used: number;
  /** Whether the segment was filled or read since the clock hand last passed it. */
  isReferenced: boolean;
}

export class RangeCache {
  #bytesMax = 0;
  #dataBytes = 0;
  #count = 0;
  /** Maps a record to its segment number * `SEGMENT_BYTES` + its offset in that segment. */
  readonly #tables = Array.from({ length: TABLES }, () => new Map<RecordId, number>());
  readonly #segments: RangeSegment[] = [];
  /** The segment being filled, or -1. */
  #last = -1;
  /** The clock hand: the next candidate for eviction. */
  #hand = 0;
  /** Uncompressed bytes to skip before the next eviction attempt. */
  #skipBytes = 0;

  get bytes(): number {
    return this.#segments.length * SEGMENT_BYTES + this.#count * TABLE_ENTRY_BYTES;
  }

  /** Sets the size limit and evicts segments that exceed it. `dataBytes` is the size of the store. */
  limit(bytes: number, dataBytes = 0): void {
    this.#dataBytes = dataBytes;
    this.#bytesMax = bytes;
    while (this.#segments.length > 0 && this.bytes > bytes) {
      this.#evict(this.#segments.pop() as RangeSegment);
      if (this.#last === this.#segments.length) this.#last = -1;
    }
  }

  /** Returns a view of the record. Do not retain it, because it references the whole segment. */
  get(main: Revision, sub: number): StoredValue | null {
    if (this.#count === 0) return null;
    const id = recordId(main, sub);
    const address = this.#tableOf(id).get(id);
    if (address === undefined) return null;
    const at = address % SEGMENT_BYTES;
    const segment = this.#segments[(address - at) / SEGMENT_BYTES] as RangeSegment;
    segment.isReferenced = true;
    return recordAt(segment, at);
  }

  /** Caches a copy of the record and returns a view of it, or returns `record` if not cached. */
  add(main: Revision, sub: number, record: StoredValue): StoredValue {
    const stored = record instanceof CompressedValue ? record.frame : record;
    if (stored.length >= RECORD_BYTES_MAX) return record;
    const id = recordId(main, sub);
    const table = this.#tableOf(id);
    if (!hasRoom(table)) return record;
    if (!this.#reserve(HEADER_BYTES + stored.length, record.length) || table.has(id)) return record;
    const segment = this.#segments[this.#last] as RangeSegment;
    const { bytes, headers, used: at } = segment;
    headers.setUint16(at, stored.length);
    headers.setUint32(at + 2, stored === record ? 0 : record.length);
    bytes.set(stored, at + HEADER_BYTES);
    segment.used = at + HEADER_BYTES + stored.length;
    segment.ids.push(id);
    table.set(id, this.#last * SEGMENT_BYTES + at);
    this.#count++;
    return recordAt(segment, at);
  }

  clear(): void {
    const bytesMax = this.#bytesMax;
    this.limit(0);
    this.#skipBytes = 0;
    this.#bytesMax = bytesMax;
  }

  /** Ensures that `bytes` fit in the current segment. Returns false if they are not admitted. */
  #reserve(bytes: number, uncompressedBytes: number): boolean {
    const last = this.#segments[this.#last];
    if (last !== undefined && last.used + bytes <= SEGMENT_BYTES) return true;
    const segments = this.#segments;
    const isFull = this.bytes + SEGMENT_BYTES > this.#bytesMax || segments.length === SEGMENTS_MAX;
    if (!isFull) {
      this.#last = segments.length;
    } else if (this.#skipBytes > 0) {
      this.#skipBytes -= uncompressedBytes;
      return false;
    } else {
      if (segments.length === 0) return false;
      const at = this.#hand % segments.length;
      const oldest = segments[at] as RangeSegment;
      this.#hand = at + 1;
      if (oldest.isReferenced) {
        oldest.isReferenced = false;
        this.#skipBytes = Math.max(SEGMENT_BYTES, this.#dataBytes / segments.length);
        return false;
      }
      this.#evict(oldest);
      this.#last = at;
    }
    // Never reuse an evicted buffer, because responses in flight may still reference it.
    const buffer = new Uint8Array(SEGMENT_BYTES);
    const headers = new DataView(buffer.buffer);
    segments[this.#last] = { bytes: buffer, headers, ids: [], used: 0, isReferenced: true };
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

function recordAt({ bytes, headers }: RangeSegment, at: number): StoredValue {
  const start = at + HEADER_BYTES;
  const stored = bytes.subarray(start, start + headers.getUint16(at));
  const length = headers.getUint32(at + 2);
  return length === 0 ? stored : new CompressedValue(stored, length);
}
