import { assert, assertEq, assertLt } from '../assert.js';

/**
 * A binary min-heap ordered by deadline. Each item stores its position, so removing or rescheduling
 * it takes O(log n). Ties go to the lower ID, which makes the order independent of the heap's
 * history.
 *
 * Invariants: `items[i].slot === i`, no item is due before its parent, and an item outside the heap
 * has slot -1.
 */
export interface HeapItem {
  readonly id: bigint;
  /** Milliseconds on the caller's clock. Change it only through `DeadlineHeap.schedule`. */
  dueMs: number;
  /** The position in the heap, or -1. Only the heap writes it. */
  slot: number;
}

function before(a: HeapItem, b: HeapItem): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.id < b.id);
}

export class DeadlineHeap<T extends HeapItem> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  /** Returns the item that is due first. */
  peek(): T | undefined {
    return this.#items[0];
  }

  /** Inserts or reschedules `item`. */
  schedule(item: T, dueMs: number): void {
    assert(Number.isFinite(dueMs), 'a due time is a finite number');
    item.dueMs = dueMs;
    if (item.slot < 0) {
      item.slot = this.#items.length;
      this.#items.push(item);
    }
    this.#up(item.slot);
    this.#down(item.slot);
  }

  /** Does nothing if `item` is not in the heap. */
  remove(item: T): void {
    if (item.slot < 0) return;
    const slot = item.slot;
    assertLt(slot, this.#items.length, 'a heap slot is inside the heap');
    assert(this.#items[slot] === item, 'a heap item sits in its own slot');
    const last = this.#items.pop() as T;
    item.slot = -1;
    if (last === item) return;
    this.#items[slot] = last;
    last.slot = slot;
    this.#up(slot);
    this.#down(last.slot);
  }

  /** Rebuilds the heap in O(n) if `items` are a large share of it. */
  removeAll(items: readonly T[]): void {
    if (items.length < this.#items.length / 8) {
      for (const item of items) this.remove(item);
      return;
    }
    for (const item of items) item.slot = -1;
    let size = 0;
    for (const item of this.#items) {
      if (item.slot < 0) continue;
      item.slot = size;
      this.#items[size++] = item;
    }
    this.#items.length = size;
    for (let slot = (size >> 1) - 1; slot >= 0; slot--) this.#down(slot);
  }

  clear(): void {
    for (const item of this.#items) item.slot = -1;
    this.#items.length = 0;
  }

  /** Checks all invariants in O(n), for tests. */
  verify(): void {
    for (let i = 0; i < this.#items.length; i++) {
      const item = this.#items[i] as T;
      assertEq(item.slot, i, 'slot is the position');
      if (i > 0) {
        const parent = this.#items[(i - 1) >> 1] as T;
        assert(!before(item, parent), 'no item is due before its parent');
      }
    }
  }

  #up(from: number): void {
    const items = this.#items;
    let slot = from;
    const item = items[slot] as T;
    while (slot > 0) {
      const up = (slot - 1) >> 1;
      const parent = items[up] as T;
      if (!before(item, parent)) break;
      items[slot] = parent;
      parent.slot = slot;
      slot = up;
    }
    items[slot] = item;
    item.slot = slot;
  }

  #down(from: number): void {
    const items = this.#items;
    const n = items.length;
    let slot = from;
    const item = items[slot] as T;
    for (;;) {
      let child = 2 * slot + 1;
      if (child >= n) break;
      if (child + 1 < n && before(items[child + 1] as T, items[child] as T)) child++;
      const next = items[child] as T;
      if (!before(next, item)) break;
      items[slot] = next;
      next.slot = slot;
      slot = child;
    }
    items[slot] = item;
    item.slot = slot;
  }
}
