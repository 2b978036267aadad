import { type ByteString, assert } from '@conclave/base';
import type { EncodedEvent } from './encoded-event.js';
import type { Watcher } from './watcher.js';

/**
 * Finds watchers by an event's key, using a map for single keys and an interval tree for ranges.
 * Watchers of the same key or range form an intrusive linked list, so they share one entry.
 *
 * Invariant: a watcher is in at most one index, which `watcher.index` refers to.
 */
export class WatcherIndex {
  /** Counts the events that `collect` has added to batches. The caller may reset it. */
  matches = 0;
  readonly #keys = new Map<ByteString, Watcher>();
  readonly #ranges = new IntervalTree<Watcher>();
  /** The arguments of the running `collect`. */
  #event: EncodedEvent | null = null;
  #touched: Watcher[] | null = null;

  add(watcher: Watcher): void {
    assert(watcher.index === null, 'a watcher is in one index at most');
    const first = this.#first(watcher);
    watcher.index = this;
    watcher.before = null;
    watcher.after = first;
    if (first !== null) first.before = watcher;
    this.#setFirst(watcher, watcher);
  }

  remove(watcher: Watcher): void {
    assert(watcher.index === this, 'a watcher leaves the index it is in');
    const { before, after } = watcher;
    if (after !== null) after.before = before;
    if (before !== null) before.after = after;
    else this.#setFirst(watcher, after);
    watcher.index = null;
    watcher.before = null;
    watcher.after = null;
  }

  /**
   * Adds `event` to the batch of every matching watcher. A watcher that gets its first event is
   * appended to `touched`. O(matching watchers).
   */
  collect(event: EncodedEvent, touched: Watcher[] | null): void {
    this.#event = event;
    this.#touched = touched;
    const key = event.event.key;
    const single = this.#keys.get(key);
    if (single !== undefined) this.#offer(single);
    if (this.#ranges.size > 0) this.#ranges.visit(key, this.#offer);
    this.#event = null;
    this.#touched = null;
  }

  readonly #offer = (first: Watcher): void => {
    const encoded = this.#event as EncodedEvent;
    const event = encoded.event;
    for (let watcher: Watcher | null = first; watcher !== null; watcher = watcher.after) {
      if (event.main < watcher.next || !watcher.accepts(event)) continue;
      this.matches++;
      if (watcher.batch === null) {
        watcher.batch = [encoded];
        this.#touched?.push(watcher);
      } else watcher.batch.push(encoded);
    }
  };

  #first(watcher: Watcher): Watcher | null {
    if (watcher.end === '') return this.#keys.get(watcher.key) ?? null;
    return this.#ranges.find(watcher.key, watcher.end)?.value ?? null;
  }

  #setFirst(at: Watcher, first: Watcher | null): void {
    if (at.end === '') {
      if (first === null) this.#keys.delete(at.key);
      else this.#keys.set(at.key, first);
    } else if (first === null) this.#ranges.delete(at.key, at.end);
    else this.#ranges.set(at.key, at.end, first);
  }
}

/**
 * An interval tree that finds the ranges containing a key. It is an AVL tree ordered by (lo, hi),
 * where each node records the highest end in its subtree. Insertion and removal are O(log n), and a
 * search is about O(log n + matches).
 *
 * A range is `[lo, hi)`, and a null `hi` is unbounded. Equal ranges share one node. Balancing is
 * deterministic, because clients choose the ranges.
 *
 * Invariants: left < node < right by (lo, hi). Sibling heights differ by at most one. `highest` is
 * the maximum `hi` in the subtree.
 */
export interface RangeNode<T> {
  readonly lo: ByteString;
  readonly hi: ByteString | null;
  value: T;
}

interface Node<T> extends RangeNode<T> {
  highest: ByteString | null;
  height: number;
  left: Node<T> | null;
  right: Node<T> | null;
}

export class IntervalTree<T> {
  #root: Node<T> | null = null;
  #size = 0;

  /** The number of distinct ranges. */
  get size(): number {
    return this.#size;
  }

  find(lo: ByteString, hi: ByteString | null): RangeNode<T> | null {
    let node = this.#root;
    while (node !== null) {
      const order = compareRanges(lo, hi, node);
      if (order === 0) return node;
      node = order < 0 ? node.left : node.right;
    }
    return null;
  }

  /** Inserts a range or replaces its value. */
  set(lo: ByteString, hi: ByteString | null, value: T): void {
    this.#root = this.#insert(this.#root, lo, hi, value);
  }

  delete(lo: ByteString, hi: ByteString | null): void {
    this.#root = this.#remove(this.#root, lo, hi);
  }

  /** Visits the value of every range that contains `key`, in (lo, hi) order. */
  visit(key: ByteString, visit: (value: T) => void): void {
    search(this.#root, key, visit);
  }

  /** Checks the invariants in O(n) and returns the height. For tests. */
  verify(): number {
    return verifyNode(this.#root);
  }

  #insert(node: Node<T> | null, lo: ByteString, hi: ByteString | null, value: T): Node<T> {
    if (node === null) {
      this.#size++;
      return { lo, hi, value, highest: hi, height: 1, left: null, right: null };
    }
    const order = compareRanges(lo, hi, node);
    if (order === 0) {
      node.value = value;
      return node;
    }
    if (order < 0) node.left = this.#insert(node.left, lo, hi, value);
    else node.right = this.#insert(node.right, lo, hi, value);
    return balance(node);
  }

  #remove(node: Node<T> | null, lo: ByteString, hi: ByteString | null): Node<T> | null {
    if (node === null) return null;
    const order = compareRanges(lo, hi, node);
    if (order < 0) node.left = this.#remove(node.left, lo, hi);
    else if (order > 0) node.right = this.#remove(node.right, lo, hi);
    else {
      this.#size--;
      if (node.left === null) return node.right;
      if (node.right === null) return node.left;
      const next = leftmost(node.right);
      next.right = withoutLeftmost(node.right);
      next.left = node.left;
      return balance(next);
    }
    return balance(node);
  }
}

function search<T>(node: Node<T> | null, key: ByteString, visit: (value: T) => void): void {
  if (node === null || (node.highest !== null && node.highest <= key)) return;
  search(node.left, key, visit);
  if (node.lo > key) return;
  if (node.hi === null || key < node.hi) visit(node.value);
  search(node.right, key, visit);
}

/** A null `hi` sorts last. */
function compareRanges<T>(lo: ByteString, hi: ByteString | null, node: Node<T>): number {
  if (lo !== node.lo) return lo < node.lo ? -1 : 1;
  if (hi === node.hi) return 0;
  if (hi === null) return 1;
  return node.hi === null || hi < node.hi ? -1 : 1;
}

function higher(a: ByteString | null, b: ByteString | null): ByteString | null {
  return a === null || b === null ? null : a < b ? b : a;
}

function heightOf<T>(node: Node<T> | null): number {
  return node === null ? 0 : node.height;
}

function refresh<T>(node: Node<T>): Node<T> {
  const { left, right } = node;
  node.height = 1 + Math.max(heightOf(left), heightOf(right));
  let highest = node.hi;
  if (left !== null) highest = higher(highest, left.highest);
  if (right !== null) highest = higher(highest, right.highest);
  node.highest = highest;
  return node;
}

function rotateRight<T>(node: Node<T>, left: Node<T>): Node<T> {
  node.left = left.right;
  left.right = refresh(node);
  return refresh(left);
}

function rotateLeft<T>(node: Node<T>, right: Node<T>): Node<T> {
  node.right = right.left;
  right.left = refresh(node);
  return refresh(right);
}

function balance<T>(node: Node<T>): Node<T> {
  const { left, right } = node;
  const lean = heightOf(left) - heightOf(right);
  if (lean > 1 && left !== null) {
    const inner = left.right;
    if (inner !== null && heightOf(inner) > heightOf(left.left)) {
      node.left = rotateLeft(left, inner);
      return rotateRight(node, inner);
    }
    return rotateRight(node, left);
  }
  if (lean < -1 && right !== null) {
    const inner = right.left;
    if (inner !== null && heightOf(inner) > heightOf(right.right)) {
      node.right = rotateRight(right, inner);
      return rotateLeft(node, inner);
    }
    return rotateLeft(node, right);
  }
  return refresh(node);
}

function leftmost<T>(from: Node<T>): Node<T> {
  let node = from;
  while (node.left !== null) node = node.left;
  return node;
}

function withoutLeftmost<T>(node: Node<T>): Node<T> | null {
  if (node.left === null) return node.right;
  node.left = withoutLeftmost(node.left);
  return balance(node);
}

function verifyNode<T>(node: Node<T> | null): number {
  if (node === null) return 0;
  const left = verifyNode(node.left);
  const right = verifyNode(node.right);
  const { height, highest } = node;
  const ordered =
    (node.left === null || compareRanges(node.left.lo, node.left.hi, node) < 0) &&
    (node.right === null || compareRanges(node.right.lo, node.right.hi, node) > 0);
  refresh(node);
  if (!ordered || Math.abs(left - right) > 1) throw new Error('interval tree: order or balance');
  if (node.height !== height || node.highest !== highest) throw new Error('interval tree: marks');
  return height;
}
