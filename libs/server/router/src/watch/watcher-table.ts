/** The live watchers of one client stream, by ID. */
import type { Watcher } from './watcher.js';

export class WatcherTable {
  readonly #watchers = new Map<number, Watcher>();
  #nextId = 0;
  #createBytes = 0;

  get size(): number {
    return this.#watchers.size;
  }

  /** The size of the create requests that are retained in order to resume the watchers. */
  get createBytes(): number {
    return this.#createBytes;
  }

  get(id: number): Watcher | undefined {
    return this.#watchers.get(id);
  }

  values(): Iterable<Watcher> {
    return this.#watchers.values();
  }

  /** Returns the next ID by etcd's rule: a counter from 0 that skips the IDs in use. */
  takeId(): number {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  /** Makes `id` available again if it was the last one taken. In etcd, a rejected watcher uses none. */
  returnId(id: number): void {
    if (this.#nextId === id + 1) this.#nextId = id;
  }

  /** If the ID is in use, the existing watcher retains it. The member then rejects the new one. */
  add(watcher: Watcher): void {
    if (!this.#watchers.has(watcher.id)) this.#watchers.set(watcher.id, watcher);
    this.#createBytes += watcher.create.length;
  }

  /** Gives a watcher that was added earlier its ID, after the previous owner has been removed. */
  assignId(watcher: Watcher): void {
    this.#watchers.set(watcher.id, watcher);
  }

  remove(watcher: Watcher): void {
    if (this.#watchers.get(watcher.id) === watcher) this.#watchers.delete(watcher.id);
    this.#createBytes -= watcher.create.length;
  }

  /** Reports whether a confirmed watcher has since been removed. */
  isRemoved(watcher: Watcher): boolean {
    return watcher.acknowledged && this.#watchers.get(watcher.id) !== watcher;
  }

  clear(): void {
    this.#watchers.clear();
  }
}
