/**
 * Key ranges and sets of ranges.
 *
 * A range is half-open, `[key, end)`, and a null `end` means the end of the key space. In a
 * request, an empty `rangeEnd` selects only `key`, a single zero byte selects all keys from `key`
 * on, and an end at or below the key selects nothing.
 */
import { type ByteString, toByteString } from '@conclave/base';
import type { KeyRange } from '../types.js';

/** Returns the range that a request's `key` and `rangeEnd` select, or null if it is empty. */
export function keyRangeOf(key: Uint8Array, rangeEnd: Uint8Array): KeyRange | null {
  const lo = toByteString(key);
  if (rangeEnd.length === 0) return { key: lo, end: lo + '\0' };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { key: lo, end: null };
  const end = toByteString(rangeEnd);
  return end <= lo ? null : { key: lo, end };
}

export function inRange(range: KeyRange, key: ByteString): boolean {
  return key >= range.key && (range.end === null || key < range.end);
}

/**
 * A union of ranges. They are sorted and merged once, so a lookup is one binary search.
 *
 * Invariant: `#starts` is ascending, and each range ends before the next one starts.
 */
export class RangeSet {
  readonly #starts: ByteString[] = [];
  readonly #ends: (ByteString | null)[] = [];

  constructor(ranges: readonly KeyRange[]) {
    const sorted = ranges.slice().sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
    for (const range of sorted) this.#add(range);
  }

  has(key: ByteString): boolean {
    const at = lastAtOrBefore(this.#starts, key);
    if (at < 0) return false;
    const end = this.#ends[at] as ByteString | null;
    return end === null || key < end;
  }

  /** Reports whether the set contains every key of `range`, which must not be empty. */
  covers(range: KeyRange): boolean {
    const at = lastAtOrBefore(this.#starts, range.key);
    if (at < 0) return false;
    // Adjacent ranges were merged, so a single range must contain all of it.
    const end = this.#ends[at] as ByteString | null;
    return end === null || (range.end !== null && range.end <= end);
  }

  /** Reports whether the set contains any key of `range`, which must not be empty. */
  overlaps({ key, end }: KeyRange): boolean {
    if (this.has(key)) return true;
    const next = this.#starts[lastAtOrBefore(this.#starts, key) + 1];
    return next !== undefined && (end === null || next < end);
  }

  /** Returns the intersection of `range` with the set, in key order. */
  within(range: KeyRange): KeyRange[] {
    const parts: KeyRange[] = [];
    for (
      let i = Math.max(0, lastAtOrBefore(this.#starts, range.key));
      i < this.#starts.length;
      i++
    ) {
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

  #add(range: KeyRange): void {
    if (range.end !== null && range.end <= range.key) return;
    const last = this.#starts.length - 1;
    const end = this.#ends[last];
    if (end === null) return;
    if (end === undefined || range.key > end) {
      this.#starts.push(range.key);
      this.#ends.push(range.end);
    } else if (range.end === null || range.end > end) this.#ends[last] = range.end;
  }
}

/** Returns the position of the last of the sorted `keys` that is <= `key`, or -1. */
export function lastAtOrBefore(keys: readonly ByteString[], key: ByteString): number {
  let lo = 0;
  let hi = keys.length;
  while (lo < hi) {
    const mid = (lo + hi) >>> 1;
    if ((keys[mid] as ByteString) <= key) lo = mid + 1;
    else hi = mid;
  }
  return lo - 1;
}
