/**
 * A cache of encoded responses to single-key gets, used by members and gateways. A hit needs one
 * lookup and no encoding.
 *
 * Entries are appended to a FIFO list of segments, and a fixed-size set-associative table locates
 * them. Hash collisions only cause evictions. The owner must invalidate a key when it changes.
 * Cached bytes are never modified in place. A segment is freed once most of its entries are
 * invalid, so the size follows the keys that are being read.
 */
import { EMPTY_BYTES } from '../bytes.js';

const SEGMENT_BYTES_MAX = 256 * 1024;
/** Limits the share of the cache that is lost when a segment is evicted. */
const SEGMENTS_MIN = 8;
/** The number of segment bytes per table slot. */
const BYTES_PER_SLOT = 128;
/** The number of adjacent slots that a key may use. */
const WAYS = 4;
/** Only the end of a long key is hashed, because keys often share a prefix. */
const HASHED_BYTES = 32;
/** Each entry starts with the lengths of its key and response, two bytes each. */
const ENTRY_HEADER_BYTES = 4;
const KEY_BYTES_MAX = 1_024;
const RESPONSE_BYTES_MAX = 4_096;
/** A segment is freed once this share of its entries is invalid. */
const INVALID_SHARE_MAX = 3 / 4;

export class ResponseCache {
  readonly plannedBytes: number;
  readonly #segmentBytes: number;
  #segmentsMax: number;
  readonly #segments: Uint8Array[] = [];
  /** For each segment, the number of invalidations after which it is freed. */
  readonly #invalidationsLeft: number[] = [];
  /** The number of the oldest segment. Numbers start at 1. */
  #first = 1;
  /** The bytes used in the newest segment. */
  #used = 0;
  /** Each slot holds segment number * `SEGMENT_BYTES_MAX` + offset, or 0 if it is empty. */
  readonly #slots: Float64Array;
  /** The top byte of each slot's hash, which avoids most key comparisons. */
  readonly #tags: Uint8Array;

  constructor(bytesMax: number) {
    this.#segmentBytes = Math.min(SEGMENT_BYTES_MAX, Math.floor(bytesMax / SEGMENTS_MIN));
    this.#segmentsMax = this.#segmentsIn(bytesMax);
    this.plannedBytes = bytesMax;
    const slotCount = Math.max(WAYS, 2 ** Math.floor(Math.log2(bytesMax / BYTES_PER_SLOT)));
    this.#slots = new Float64Array(slotCount);
    this.#tags = new Uint8Array(slotCount);
  }

  /** Returns a view that retains its whole segment, so do not hold it for long. */
  get(key: Uint8Array): Uint8Array | null {
    const hash = keyHash(key);
    const from = this.#firstSlot(hash);
    for (let at = from; at < from + WAYS; at++) {
      if (this.#tags[at] !== hash >>> 24) continue;
      const response = this.#read(this.#slots[at] as number, key);
      if (response !== null) return response;
    }
    return null;
  }

  /** Copies a response for a key that is not cached. Ignores large entries. */
  set(key: Uint8Array, response: Uint8Array): void {
    const bytes = ENTRY_HEADER_BYTES + key.length + response.length;
    if (key.length > KEY_BYTES_MAX || response.length > RESPONSE_BYTES_MAX) return;
    if (bytes > this.#segmentBytes) return;
    if (this.#segments.length === 0 || this.#used + bytes > this.#segmentBytes) this.#addSegment();
    const segment = this.#segments[this.#segments.length - 1] as Uint8Array;
    const at = this.#used;
    segment[at] = key.length;
    segment[at + 1] = key.length >>> 8;
    segment[at + 2] = response.length;
    segment[at + 3] = response.length >>> 8;
    segment.set(key, at + ENTRY_HEADER_BYTES);
    segment.set(response, at + ENTRY_HEADER_BYTES + key.length);
    this.#used += bytes;
    const hash = keyHash(key);
    const slot = this.#oldest(this.#firstSlot(hash));
    this.#vacate(slot);
    (this.#invalidationsLeft[this.#segments.length - 1] as number) += INVALID_SHARE_MAX;
    this.#slots[slot] = (this.#first + this.#segments.length - 1) * SEGMENT_BYTES_MAX + at;
    this.#tags[slot] = hash >>> 24;
  }

  /** Invalidates the key with this `keyHash`, and any key that collides with it. */
  invalidate(hash: number): void {
    const from = this.#firstSlot(hash);
    for (let at = from; at < from + WAYS; at++) {
      if (this.#tags[at] === hash >>> 24) this.#vacate(at);
    }
  }

  clear(): void {
    this.#slots.fill(0);
    this.#first += this.#segments.length;
    this.#segments.length = 0;
    this.#invalidationsLeft.length = 0;
  }

  /** Evicts the oldest segments, but not the newest. The table keeps its size. */
  resize(bytesMax: number): void {
    this.#segmentsMax = this.#segmentsIn(bytesMax);
    this.#evictTo(this.#segmentsMax);
  }

  /** The memory of the segments. O(segments). */
  get bytes(): number {
    return this.#segments.reduce((bytes, segment) => bytes + segment.length, 0);
  }

  #vacate(slot: number): void {
    const at = Math.floor((this.#slots[slot] as number) / SEGMENT_BYTES_MAX) - this.#first;
    if (at < 0) return;
    this.#slots[slot] = 0;
    (this.#invalidationsLeft[at] as number)--;
    if (at < this.#segments.length - 1) this.#freeIfInvalid(at);
  }

  #freeIfInvalid(at: number): void {
    if ((this.#invalidationsLeft[at] as number) <= 0) this.#segments[at] = EMPTY_BYTES;
  }

  #segmentsIn(bytes: number): number {
    return Math.max(1, Math.floor(bytes / Math.max(1, this.#segmentBytes)));
  }

  #evictTo(segmentsMax: number): void {
    while (this.#segments.length > segmentsMax) {
      this.#segments.shift();
      this.#invalidationsLeft.shift();
      this.#first++;
    }
  }

  #addSegment(): void {
    if (this.#segments.length > 0) this.#freeIfInvalid(this.#segments.length - 1);
    this.#evictTo(this.#segmentsMax - 1);
    this.#segments.push(new Uint8Array(this.#segmentBytes));
    this.#invalidationsLeft.push(0);
    this.#used = 0;
  }

  /** Returns the first slot of the hash's set. */
  #firstSlot(hash: number): number {
    return (hash * WAYS) & (this.#slots.length - 1);
  }

  #oldest(from: number): number {
    let oldest = from;
    for (let at = from + 1; at < from + WAYS; at++) {
      if ((this.#slots[at] as number) < (this.#slots[oldest] as number)) oldest = at;
    }
    return oldest;
  }

  /** Returns null if the entry was evicted or belongs to another key. */
  #read(slot: number, key: Uint8Array): Uint8Array | null {
    const number = Math.floor(slot / SEGMENT_BYTES_MAX);
    if (number < this.#first) return null;
    const segment = this.#segments[number - this.#first] as Uint8Array;
    const at = slot - number * SEGMENT_BYTES_MAX;
    const begin = at + ENTRY_HEADER_BYTES;
    const { length } = key;
    if (segment === EMPTY_BYTES || numberAt(segment, at) !== length) return null;
    for (let i = 0; i < length; i++) if (segment[begin + i] !== key[i]) return null;
    return new Uint8Array(segment.buffer, begin + length, numberAt(segment, at + 2));
  }
}

function numberAt(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) + (bytes[at + 1] as number) * 256;
}

/**
 * Returns a signed 32-bit hash. Members send it to gateways to invalidate keys, so it must never
 * change between releases.
 */
export function keyHash(key: Uint8Array): number {
  const { length } = key;
  let hash = length;
  for (let i = length > HASHED_BYTES ? length - HASHED_BYTES : 0; i < length; i++) {
    hash = Math.imul(hash ^ (key[i] as number), 0x5bd1_e995);
    hash ^= hash >>> 15;
  }
  return hash;
}
