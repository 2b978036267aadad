/**
 * Tracks which of a fixed set of keys are covered by a changing collection of ranges. A transaction
 * may have any number of puts and overlapping deletes, so each operation takes O(log n).
 *
 * It is a Fenwick tree over the sorted keys. A range adds 1 at its first key and -1 after its last,
 * so the sum up to a key is the number of ranges that contain it.
 */
import type { ByteString } from '@conclave/base';
import type { KeyRange } from '../types.js';
import { lastAtOrBefore } from './key-range.js';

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
