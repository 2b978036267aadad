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

/**
 * Tracks which of a fixed set of keys are covered by a changing collection of ranges. A transaction
 * may have any number of puts and overlapping deletes, so each operation takes O(log n).
 *
 * It is a Fenwick tree over the sorted keys. A range adds 1 at its first key and -1 after its last,
 * so the sum up to a key is the number of ranges that contain it.
 */
export class KeyCoverage {
  readonly #keys: readonly ByteString[];
  readonly #tree: Int32Array;

  constructor(keys: Iterable<ByteString>) {
    this.#keys = [...new Set(keys)].sort();
    this.#tree = new Int32Array(this.#keys.length + 1);
  }

  /** Adds a range, or removes it again if `count` is -1. A null range is empty. */
  add(range: KeyRange | null, count: 1 | -1 = 1): void {
    if (range === null) return;
    this.#addFrom(range.key, count);
    if (range.end !== null) this.#addFrom(range.end, -count);
  }

  /** `key` must be one of the constructor's keys. */
  covers(key: ByteString): boolean {
    let sum = 0;
    for (let i = lastAtOrBefore(this.#keys, key) + 1; i > 0; i -= i & -i) {
      sum += this.#tree[i] as number;
    }
    return sum > 0;
  }

  #addFrom(key: ByteString, count: number): void {
    const tree = this.#tree;
    const before = lastAtOrBefore(this.#keys, key);
    const first = this.#keys[before] === key ? before : before + 1;
    for (let i = first + 1; i < tree.length; i += i & -i) tree[i] = (tree[i] as number) + count;
  }
}
