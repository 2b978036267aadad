/**
 * Builds and caches outlines of the key tree. Callers that view the same level at the same revision
 * share one, which stays cached while they scroll.
 *
 * At most `BUILDS_MAX` outlines are built at a time, interleaved with other work, and further
 * requests are queued. A build is cancelled when its last waiter leaves.
 */
import type { Revision, Scheduler } from '@conclave/base';
import type { Outline, OutlineResult, TreeLevel } from '@conclave/mvcc';
import type { Cancel, ReplicaView } from '@conclave/replica';

/** An outline of 1,000,000 keys takes about 300 kB. */
const KEPT_MAX = 16;
const KEPT_MS = 30_000;
const BUILDS_MAX = 4;
const WAITING_MAX = 1_000;

export interface Asker {
  /**
   * Called as the outline grows. Return true to stop waiting, in which case `done` is not called.
   */
  grown(outline: Outline): boolean;
  done(result: OutlineResult): void;
}

interface Kept {
  readonly name: string;
  readonly level: TreeLevel;
  readonly revision: Revision;
  readonly askers: Set<Asker>;
  outline: Outline | null;
  /** Cancels the build. Null while it is queued and after it has finished. */
  stop: Cancel | null;
  usedMs: number;
}

export class Outlines {
  readonly #replica: Pick<ReplicaView, 'machine' | 'nowMs' | 'after'>;
  readonly #scheduler: Scheduler;
  /** By name, in least recently used order. */
  readonly #kept = new Map<string, Kept>();
  #line: Kept[] = [];
  #builds = 0;
  #waiting = 0;
  #isSweeping = false;

  constructor(replica: Pick<ReplicaView, 'machine' | 'nowMs' | 'after'>, scheduler: Scheduler) {
    this.#replica = replica;
    this.#scheduler = scheduler;
  }

  /** `name` identifies the level and revision. Returns null if there are too many waiters. */
  ask(name: string, level: TreeLevel, revision: Revision, asker: Asker): Cancel | null {
    let kept = this.#kept.get(name);
    if (kept?.outline?.isGood === false) kept = undefined;
    if (kept === undefined) {
      if (this.#waiting >= WAITING_MAX) return null;
      kept = { name, level, revision, askers: new Set(), outline: null, stop: null, usedMs: 0 };
      this.#line.push(kept);
    }
    this.#kept.delete(name);
    this.#kept.set(name, kept);
    kept.usedMs = this.#replica.nowMs;
    if (kept.outline !== null) {
      asker.done({ ok: true, outline: kept.outline });
      return () => undefined;
    }
    const asked = kept;
    asked.askers.add(asker);
    this.#waiting++;
    this.#startNext();
    this.#sweepLater();
    return () => this.#leave(asked, asker);
  }

  #leave(kept: Kept, asker: Asker): void {
    if (!kept.askers.delete(asker)) return;
    this.#waiting--;
    if (kept.askers.size > 0 || kept.outline !== null) return;
    this.#forget(kept);
    if (kept.stop === null) this.#line = this.#line.filter((one) => one !== kept);
    else {
      kept.stop();
      this.#ended(kept);
    }
  }

  #startNext(): void {
    if (this.#builds >= BUILDS_MAX) return;
    const kept = this.#line.shift();
    if (kept === undefined) return;
    this.#builds++;
    let isDone = false;
    const stop = this.#replica.machine.store.outline(kept.level, kept.revision, {
      grown: (outline) => this.#grown(kept, outline),
      done: (result) => {
        isDone = true;
        this.#done(kept, result);
      },
    });
    if (!isDone) kept.stop = stop;
  }

  #grown(kept: Kept, outline: Outline): void {
    for (const asker of kept.askers) {
      if (!asker.grown(outline)) continue;
      // The build continues, because a caller that has the first rows requests the counts next.
      kept.askers.delete(asker);
      this.#waiting--;
    }
  }

  #done(kept: Kept, result: OutlineResult): void {
    const askers = [...kept.askers];
    kept.askers.clear();
    this.#waiting -= askers.length;
    if (result.ok) kept.outline = result.outline;
    else this.#forget(kept);
    this.#ended(kept);
    for (const asker of askers) asker.done(result);
    while (this.#kept.size > KEPT_MAX && this.#dropOldest());
  }

  #ended(kept: Kept): void {
    kept.stop = null;
    this.#builds--;
    // Deferred to avoid deep recursion, because small builds finish synchronously.
    if (this.#line.length > 0) this.#scheduler.yieldTo(() => this.#startNext());
  }

  #forget(kept: Kept): void {
    if (this.#kept.get(kept.name) === kept) this.#kept.delete(kept.name);
  }

  /** Evicts the least recently used finished outline. */
  #dropOldest(): boolean {
    for (const kept of this.#kept.values()) {
      if (kept.outline === null) continue;
      this.#forget(kept);
      return true;
    }
    return false;
  }

  #sweepLater(): void {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    this.#replica.after(KEPT_MS, () => {
      this.#isSweeping = false;
      const oldestMs = this.#replica.nowMs - KEPT_MS;
      for (const kept of this.#kept.values()) {
        if (kept.outline !== null && kept.usedMs <= oldestMs) this.#forget(kept);
      }
      if (this.#kept.size > 0) this.#sweepLater();
    });
  }
}
