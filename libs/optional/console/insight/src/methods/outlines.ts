/**
 * Builds and caches outlines of the key tree. Callers that view the same level at the same revision
 * share one, which stays cached while they scroll.
 *
 * At most `BUILDS_MAX` outlines are built at a time, interleaved with other work, and further
 * requests are queued. A build is cancelled when its last waiter leaves.
 */
import type { Revision, Scheduler } from '@conclave/base';
import type { Cache } from '@conclave/memory';
import {
  type Outline,
  type OutlineResult,
  type TreeLevel,
  buildOutline,
} from '../browse/outline.js';
import type { Cancel, ReplicaView } from '@conclave/replica';

/** An outline of 1,000,000 keys takes about 300 kB. */
const CACHED_MAX = 16;
const CACHED_BYTES = 32 * 2 ** 20;
const CACHE_TTL_MS = 30_000;
const BUILDS_MAX = 4;
const WAITING_MAX = 1_000;

export interface OutlineWaiter {
  /**
   * Called as the outline grows. Return true to stop waiting, in which case `done` is not called.
   */
  grown(outline: Outline): boolean;
  done(result: OutlineResult): void;
}

interface CacheEntry {
  readonly name: string;
  readonly level: TreeLevel;
  readonly revision: Revision;
  readonly waiters: Set<OutlineWaiter>;
  outline: Outline | null;
  /** 0 until the outline is built. */
  bytes: number;
  /** Cancels the build. Null while it is queued and after it has finished. */
  stop: Cancel | null;
  usedMs: number;
}

export class Outlines implements Cache {
  readonly plannedBytes = CACHED_BYTES;
  #bytesMax = CACHED_BYTES;
  readonly #replica: Pick<ReplicaView, 'machine' | 'nowMs' | 'after'>;
  readonly #scheduler: Scheduler;
  /** By name, in least recently used order. */
  readonly #cache = new Map<string, CacheEntry>();
  #queue: CacheEntry[] = [];
  #builds = 0;
  #waiting = 0;
  #isSweeping = false;

  constructor(replica: Pick<ReplicaView, 'machine' | 'nowMs' | 'after'>, scheduler: Scheduler) {
    this.#replica = replica;
    this.#scheduler = scheduler;
  }

  get bytes(): number {
    let bytes = 0;
    for (const entry of this.#cache.values()) bytes += entry.bytes;
    return bytes;
  }

  /** Retains the most recently used outline, through which a user may be scrolling. */
  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    const cache = this.#cache;
    while (
      (cache.size > CACHED_MAX || (cache.size > 1 && this.bytes > bytesMax)) &&
      this.#dropOldest()
    );
  }

  /** `name` identifies the level and revision. Returns null if there are too many waiters. */
  request(
    name: string,
    level: TreeLevel,
    revision: Revision,
    waiter: OutlineWaiter,
  ): Cancel | null {
    let entry = this.#cache.get(name);
    if (entry?.outline?.isValid === false) entry = undefined;
    if (entry === undefined) {
      if (this.#waiting >= WAITING_MAX) return null;
      entry = {
        name,
        level,
        revision,
        waiters: new Set(),
        outline: null,
        bytes: 0,
        stop: null,
        usedMs: 0,
      };
      this.#queue.push(entry);
    }
    this.#cache.delete(name);
    this.#cache.set(name, entry);
    entry.usedMs = this.#replica.nowMs;
    if (entry.outline !== null) {
      waiter.done({ ok: true, outline: entry.outline });
      return () => undefined;
    }
    const requested = entry;
    requested.waiters.add(waiter);
    this.#waiting++;
    this.#startNext();
    this.#sweepLater();
    return () => this.#leave(requested, waiter);
  }

  #leave(entry: CacheEntry, waiter: OutlineWaiter): void {
    if (!entry.waiters.delete(waiter)) return;
    this.#waiting--;
    if (entry.waiters.size > 0 || entry.outline !== null) return;
    this.#forget(entry);
    if (entry.stop === null) this.#queue = this.#queue.filter((one) => one !== entry);
    else {
      entry.stop();
      this.#ended(entry);
    }
  }

  #startNext(): void {
    if (this.#builds >= BUILDS_MAX) return;
    const entry = this.#queue.shift();
    if (entry === undefined) return;
    this.#builds++;
    let isDone = false;
    const stop = buildOutline(this.#replica.machine.store.index, entry.level, entry.revision, {
      grown: (outline) => this.#grown(entry, outline),
      done: (result) => {
        isDone = true;
        this.#done(entry, result);
      },
    });
    if (!isDone) entry.stop = stop;
  }

  #grown(entry: CacheEntry, outline: Outline): void {
    for (const waiter of entry.waiters) {
      if (!waiter.grown(outline)) continue;
      // The build continues, because a caller that has the first rows requests the counts next.
      entry.waiters.delete(waiter);
      this.#waiting--;
    }
  }

  #done(entry: CacheEntry, result: OutlineResult): void {
    const waiters = [...entry.waiters];
    entry.waiters.clear();
    this.#waiting -= waiters.length;
    if (result.ok) {
      entry.outline = result.outline;
      entry.bytes = entry.name.length + result.outline.bytes;
    } else this.#forget(entry);
    this.#ended(entry);
    for (const waiter of waiters) waiter.done(result);
    this.resize(this.#bytesMax);
  }

  #ended(entry: CacheEntry): void {
    entry.stop = null;
    this.#builds--;
    // Deferred to avoid deep recursion, because small builds finish synchronously.
    if (this.#queue.length > 0) this.#scheduler.yieldTo(() => this.#startNext());
  }

  #forget(entry: CacheEntry): void {
    if (this.#cache.get(entry.name) === entry) this.#cache.delete(entry.name);
  }

  /** Evicts the least recently used finished outline. */
  #dropOldest(): boolean {
    for (const entry of this.#cache.values()) {
      if (entry.outline === null) continue;
      this.#forget(entry);
      return true;
    }
    return false;
  }

  #sweepLater(): void {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    this.#replica.after(CACHE_TTL_MS, () => {
      this.#isSweeping = false;
      const oldestMs = this.#replica.nowMs - CACHE_TTL_MS;
      for (const entry of this.#cache.values()) {
        if (entry.outline !== null && entry.usedMs <= oldestMs) this.#forget(entry);
      }
      if (this.#cache.size > 0) this.#sweepLater();
    });
  }
}
