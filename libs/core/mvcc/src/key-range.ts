/**
 * Ranges of keys as etcd asks for them, and sets of ranges.
 *
 * A range is half-open, `[key, end)`; `end === null` means to the end of the key space. A request
 * names it with two byte arrays: an empty `rangeEnd` selects exactly `key`, the single
 * byte 0 selects everything from `key` on, and an end at or below the key selects nothing.
 */
import { type ByteString, toByteString } from '@conclave/base';
import type { KeyRange } from './types.js';

/** The range that a request's `key` and `rangeEnd` select; null: no key at all. */
export function keyRangeOf(key: Uint8Array, rangeEnd: Uint8Array): KeyRange | null {
  const lo = toByteString(key);
  if (rangeEnd.length === 0) return { key: lo, end: lo + '\0' };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { key: lo, end: null };
  const end = toByteString(rangeEnd);
  return end <= lo ? null : { key: lo, end };
}

/** The end of the range of all keys that begin with `prefix`; null: to the end. */
export function prefixEnd(prefix: ByteString): ByteString | null {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const c = prefix.charCodeAt(i);
    if (c < 0xff) return prefix.slice(0, i) + String.fromCharCode(c + 1);
  }
  return null;
}

/** Whether `key` lies in `range`. */
export function inRange(range: KeyRange, key: ByteString): boolean {
  return key >= range.key && (range.end === null || key < range.end);
}

/**
 * Many ranges, asked one key at a time: sorted and merged once, then one binary search a question.
 *
 * Invariant: `#starts` ascends, and each range ends before the next one starts.
 */
export class RangeSet {
  readonly #starts: ByteString[] = [];
  readonly #ends: (ByteString | null)[] = [];

  constructor(ranges: readonly KeyRange[]) {
    const sorted = ranges.slice().sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
    for (const range of sorted) this.#add(range);
  }

  has(key: ByteString): boolean {
    const at = this.#before(key);
    if (at < 0) return false;
    const end = this.#ends[at] as ByteString | null;
    return end === null || key < end;
  }

  /** Whether every key of `range`, which is not empty, is in the set, be it by several ranges together. */
  covers(range: KeyRange): boolean {
    const at = this.#before(range.key);
    if (at < 0) return false;
    // Ranges that touch were merged, so that one of them holds all or the set does not.
    const end = this.#ends[at] as ByteString | null;
    return end === null || (range.end !== null && range.end <= end);
  }

  /** What of `range` is in the set, in order. */
  within(range: KeyRange): KeyRange[] {
    const parts: KeyRange[] = [];
    for (let i = Math.max(0, this.#before(range.key)); i < this.#starts.length; i++) {
      const start = this.#starts[i] as ByteString;
      const end = this.#ends[i] as ByteString | null;
      if (range.end !== null && start >= range.end) break;
      const key = start > range.key ? start : range.key;
      const isOver = end === null || (range.end !== null && range.end < end);
      const part = { key, end: isOver ? range.end : end };
      if (part.end === null || part.key < part.end) parts.push(part);
    }
    return parts;
  }

  /** The last range that starts at `key` or before; -1: none. */
  #before(key: ByteString): number {
    let lo = 0;
    let hi = this.#starts.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if ((this.#starts[mid] as ByteString) <= key) lo = mid + 1;
      else hi = mid;
    }
    return lo - 1;
  }

  #add(range: KeyRange): void {
    if (range.end !== null && range.end <= range.key) return;
    const last = this.#starts.length - 1;
    if (last < 0) {
      this.#push(range);
      return;
    }
    const end = this.#ends[last] as ByteString | null;
    if (end === null) return;
    if (range.key > end) this.#push(range);
    else if (range.end === null || range.end > end) this.#ends[last] = range.end;
  }

  #push(range: KeyRange): void {
    this.#starts.push(range.key);
    this.#ends.push(range.end);
  }
}
