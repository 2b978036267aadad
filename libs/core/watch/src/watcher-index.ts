import { type ByteString, assert } from '@conclave/base';
import type { EncodedEvent } from './encoded-event.js';
import { IntervalTree } from './interval-tree.js';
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
