/**
 * The key index: an in-memory ordered map from keys to their histories.
 *
 * Two structures share the same `KeyHistory` objects. A hash map serves single keys, and a list of
 * sorted leaves serves ranges. A leaf splits when it exceeds `LEAF_MAX` histories. A split shifts
 * at most keys / (LEAF_MAX / 2) pointers once per LEAF_MAX / 2 insertions, which amortizes to less
 * than a microsecond for tens of millions of keys.
 *
 * Startup fills only the leaves, because building the map would cost more than the rest of the
 * load. A lookup that misses the map searches the leaves, which takes twice as long, and adds the
 * key to the map. Every `SEARCHES_PER_LEAF` such searches map one more leaf, so the map is complete
 * after about keys / 4 lookups.
 *
 * Invariants: leaves are non-empty and in ascending order. `#lowest[i]` is the first key of leaf i.
 * Every history in the map is in a leaf, and the reverse holds once `#unmapped` is null.
 */
import { type ByteString, assert } from '@conclave/base';
import { KeyHistory } from './key-history.js';
import { KeyMap } from './key-map.js';
import { lastAtOrBefore } from '../ranges/key-range.js';

const LEAF_MAX = 128;
/** The histories that remain in the last leaf when a key that is not its last splits it. */
const LAST_LEAF_SPLIT = LEAF_MAX - (LEAF_MAX >> 2);
const SEARCHES_PER_LEAF = 32;

export class KeyIndex {
  readonly #map = new KeyMap();
  #leaves: KeyHistory[][] = [];
  #lowest: ByteString[] = [];
  #size = 0;
  /** Keys from this one on may be missing from the map. Null if the map is complete. */
  #unmapped: ByteString | null = null;
  #searches = 0;

  /** The number of keys, including deleted keys that have not been compacted. */
  get size(): number {
    return this.#size;
  }

  get(key: ByteString): KeyHistory | undefined {
    const known = this.#map.get(key);
    if (known !== undefined || this.#unmapped === null || key < this.#unmapped) return known;
    const found = this.#search(key);
    if (found !== undefined) this.#map.set(key, found);
    if (++this.#searches % SEARCHES_PER_LEAF === 0) this.#mapMore();
    return found;
  }

  /** True if the map contains every key. */
  get isMapped(): boolean {
    return this.#unmapped === null;
  }

  /** Returns the history of `key`, creating an empty one if necessary. */
  getOrCreate(key: ByteString): KeyHistory {
    const known = this.get(key);
    if (known !== undefined) return known;
    const history = new KeyHistory(key);
    this.#map.set(key, history);
    this.#insert(history);
    return history;
  }

  /**
   * Like `getOrCreate`, but for rebuilding the index. It is fastest for keys in nearly ascending
   * order, and adds new keys only to the leaves.
   */
  restore(key: ByteString): KeyHistory {
    const end = this.#leaves.length - 1;
    const last = this.#leaves[end];
    if (last === undefined || (last[last.length - 1] as KeyHistory).key < key) {
      return this.#restoreAt(end, last?.length ?? 0, key);
    }
    let at = end;
    const isLate = key < (this.#lowest[end] as ByteString);
    // Sequential keys from concurrent writers arrive slightly out of order.
    if (isLate && end > 0 && (this.#lowest[end - 1] as ByteString) <= key) at = end - 1;
    else if (isLate) {
      const mapped = this.#map.get(key);
      if (mapped !== undefined) return mapped;
      at = this.#leafOf(key);
    }
    const leaf = this.#leaves[at] as KeyHistory[];
    const i = lowerBound(leaf, key);
    const known = leaf[i];
    if (known?.key !== key) return this.#restoreAt(at, i, key);
    // A key that has been written twice is likely to appear many more times.
    if (isLate) this.#map.set(key, known);
    return known;
  }

  remove(key: ByteString): void {
    const mapped = this.#map.delete(key);
    assert(mapped || this.#unmapped !== null, 'remove: the key is known');
    const at = this.#leafOf(key);
    const leaf = this.#leaves[at] as KeyHistory[];
    const i = lowerBound(leaf, key);
    assert(leaf[i]?.key === key, 'remove: map and leaves agree');
    this.#size--;
    leaf.splice(i, 1);
    if (leaf.length === 0) {
      this.#leaves.splice(at, 1);
      this.#lowest.splice(at, 1);
    } else if (i === 0) {
      this.#lowest[at] = (leaf[0] as KeyHistory).key;
    }
  }

  /**
   * Visits up to `max` histories of `[from, end)` in key order, until `visit` returns false.
   * Returns the key to continue from, or null if the range is exhausted or `visit` stopped the
   * walk. The index must not change during a call, but may change between calls.
   */
  walk(
    from: ByteString,
    end: ByteString | null,
    max: number,
    visit: (history: KeyHistory) => boolean,
  ): ByteString | null {
    if (this.#leaves.length === 0) return null;
    let at = this.#leafOf(from);
    let i = lowerBound(this.#leaves[at] as KeyHistory[], from);
    let left = max;
    for (; at < this.#leaves.length; at++, i = 0) {
      const leaf = this.#leaves[at] as KeyHistory[];
      for (; i < leaf.length; i++) {
        const history = leaf[i] as KeyHistory;
        if (end !== null && history.key >= end) return null;
        if (left-- === 0) return history.key;
        if (!visit(history)) return null;
      }
    }
    return null;
  }

  clear(): void {
    this.#map.clear();
    this.#leaves = [];
    this.#lowest = [];
    this.#size = 0;
    this.#unmapped = null;
  }

  /** Adds the next `LEAF_MAX` keys to the map. */
  #mapMore(): void {
    if (this.#unmapped === null) return;
    this.#unmapped = this.walk(this.#unmapped, null, LEAF_MAX, (history) => {
      this.#map.set(history.key, history);
      return true;
    });
  }

  #search(key: ByteString): KeyHistory | undefined {
    const leaf = this.#leaves[this.#leafOf(key)];
    if (leaf === undefined) return undefined;
    const found = leaf[lowerBound(leaf, key)];
    return found !== undefined && found.key === key ? found : undefined;
  }

  /** Inserts a new history into a leaf without adding it to the map. */
  #restoreAt(at: number, i: number, key: ByteString): KeyHistory {
    this.#unmapped = '';
    const history = new KeyHistory(key);
    this.#insertAt(at, i, history);
    return history;
  }

  #insert(history: KeyHistory): void {
    const { key } = history;
    const end = this.#leaves.length - 1;
    const last = this.#leaves[end];
    // New keys often arrive in ascending order, which needs no search.
    if (last === undefined || (last[last.length - 1] as KeyHistory).key < key) {
      this.#insertAt(end, last?.length ?? 0, history);
      return;
    }
    const at = this.#leafOf(key);
    this.#insertAt(at, lowerBound(this.#leaves[at] as KeyHistory[], key), history);
  }

  /** Inserts `history` at position `i` of leaf `at`, or creates the first leaf. */
  #insertAt(at: number, i: number, history: KeyHistory): void {
    this.#size++;
    const leaf = this.#leaves[at];
    if (leaf === undefined) {
      this.#leaves.push([history]);
      this.#lowest.push(history.key);
      return;
    }
    const isAppended = i === leaf.length;
    if (isAppended) leaf.push(history);
    else leaf.splice(i, 0, history);
    if (i === 0) this.#lowest[at] = history.key;
    if (leaf.length > LEAF_MAX) this.#split(at, leaf, isAppended);
  }

  /** Splits unevenly for ascending keys, so that they leave full or nearly full leaves. */
  #split(at: number, leaf: KeyHistory[], isAppended: boolean): void {
    const isLast = at === this.#leaves.length - 1;
    const upper = leaf.splice(isAppended ? LEAF_MAX : isLast ? LAST_LEAF_SPLIT : LEAF_MAX >> 1);
    this.#leaves.splice(at + 1, 0, upper);
    this.#lowest.splice(at + 1, 0, (upper[0] as KeyHistory).key);
  }

  /** Returns the leaf in which `key` belongs. */
  #leafOf(key: ByteString): number {
    return Math.max(0, lastAtOrBefore(this.#lowest, key));
  }
}

/** Returns the first position in `leaf` whose key is >= `key`. */
function lowerBound(leaf: readonly KeyHistory[], key: ByteString): number {
  let lo = 0;
  let hi = leaf.length;
  while (lo < hi) {
    const mid = (lo + hi) >>> 1;
    if ((leaf[mid] as KeyHistory).key < key) lo = mid + 1;
    else hi = mid;
  }
  return lo;
}
