/**
 * Records that large ranges read from the engine, in memory that the other caches leave free: who lists many
 * keys does it again, and a row out of the engine costs many times what its bytes do.
 *
 * They are copied into segments in the order they come, and a table tells where each is. A range larger than
 * the room would throw out every segment just before it comes to it. So a segment that was read since it
 * was last looked at stays, and what would take its place is not kept: most of such a range is found. Another
 * range that is asked for instead gets the room at its second reading.
 *
 * Invariant: the table has exactly the records of the segments.
 */
import { type Revision, assert } from '@conclave/base';
import { type RecordId, recordId } from './record-cache.js';

const SEGMENT_BYTES = 256 * 1024;
const SEGMENTS_MAX = 4_096;
/** A larger record costs little more than its bytes. */
const RECORD_BYTES_MAX = 16 * 1024;
/** Before each record: its length. */
const HEAD_BYTES = 2;
/** What a record costs besides its bytes. */
const OVERHEAD_BYTES = 64;
/** A table that grows moves all that is in it, so there are many small ones. A power of two. */
const TABLES = 64;

interface Segment {
  readonly bytes: Uint8Array;
  readonly ids: RecordId[];
  used: number;
  /** It was filled or read since it was last looked at. */
  isWanted: boolean;
}

export class RangedRecords {
  #bytesMax = 0;
  #count = 0;
  /** Where a record's head is: its segment's place times `SEGMENT_BYTES`, and the place in there. */
  readonly #places = Array.from({ length: TABLES }, () => new Map<RecordId, number>());
  readonly #segments: Segment[] = [];
  /** The place of the one that is being filled; -1: none is. */
  #last = -1;
  /** The segment to be looked at next, when there is no room. */
  #hand = 0;
  /** Bytes that are not kept because a segment stays. */
  #refused = 0;

  get bytes(): number {
    return this.#segments.length * SEGMENT_BYTES + this.#count * OVERHEAD_BYTES;
  }

  /** From now on there is so much room; drops what is beyond. */
  limit(bytes: number): void {
    this.#bytesMax = bytes;
    while (this.#segments.length > 0 && this.bytes > bytes) {
      this.#forget(this.#segments.pop() as Segment);
      if (this.#last === this.#segments.length) this.#last = -1;
    }
  }

  /** A view of the record, not to be kept for long: it holds its whole segment. */
  get(main: Revision, sub: number): Uint8Array | null {
    if (this.#count === 0) return null;
    const id = recordId(main, sub);
    const place = this.#tableOf(id).get(id);
    if (place === undefined) return null;
    const at = place % SEGMENT_BYTES;
    const segment = this.#segments[(place - at) / SEGMENT_BYTES] as Segment;
    segment.isWanted = true;
    const { bytes } = segment;
    const length = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
    return new Uint8Array(bytes.buffer, at + HEAD_BYTES, length);
  }

  /** Copies a record in, if there is room. Answers what stands for it from now on: as `get`, or the same. */
  add(main: Revision, sub: number, record: Uint8Array): Uint8Array {
    const { length } = record;
    if (length >= RECORD_BYTES_MAX) return record;
    const id = recordId(main, sub);
    const table = this.#tableOf(id);
    if (table.has(id) || !this.#hasRoom(HEAD_BYTES + length)) return record;
    const segment = this.#segments[this.#last] as Segment;
    const { bytes, used: at } = segment;
    bytes[at] = length & 255;
    bytes[at + 1] = length >> 8;
    bytes.set(record, at + HEAD_BYTES);
    segment.used = at + HEAD_BYTES + length;
    segment.ids.push(id);
    table.set(id, this.#last * SEGMENT_BYTES + at);
    this.#count++;
    return new Uint8Array(bytes.buffer, at + HEAD_BYTES, length);
  }

  clear(): void {
    const bytesMax = this.#bytesMax;
    this.limit(0);
    this.#bytesMax = bytesMax;
  }

  /** Sees that `bytes` fit into the last segment; false: they are not to be kept. */
  #hasRoom(bytes: number): boolean {
    const last = this.#segments[this.#last];
    if (last !== undefined && last.used + bytes <= SEGMENT_BYTES) return true;
    if (this.#refused > 0) {
      this.#refused -= bytes;
      return false;
    }
    const segments = this.#segments;
    const isFull = this.bytes + SEGMENT_BYTES > this.#bytesMax || segments.length === SEGMENTS_MAX;
    if (!isFull) {
      this.#last = segments.length;
    } else {
      if (segments.length === 0) return false;
      const at = this.#hand % segments.length;
      const oldest = segments[at] as Segment;
      this.#hand = at + 1;
      if (oldest.isWanted) {
        oldest.isWanted = false;
        this.#refused = SEGMENT_BYTES;
        return false;
      }
      this.#forget(oldest);
      this.#last = at;
    }
    // Never the bytes of an old one: answers under way may still read them.
    const bytesOf = new Uint8Array(SEGMENT_BYTES);
    segments[this.#last] = { bytes: bytesOf, ids: [], used: 0, isWanted: true };
    return true;
  }

  #forget(segment: Segment): void {
    for (const id of segment.ids) {
      const isKnown = this.#tableOf(id).delete(id);
      assert(isKnown, 'ranged records: what a segment has is in the table');
    }
    this.#count -= segment.ids.length;
  }

  /** Records of transactions at one revision may share one, those of many revisions do not. */
  #tableOf(id: RecordId): Map<RecordId, number> {
    const number = typeof id === 'number' ? Math.abs(id) : 0;
    return this.#places[number % TABLES] as Map<RecordId, number>;
  }
}
