/**
 * Tracks reads that span several event-loop iterations.
 *
 * Physical compaction at a revision above a read's `floor` waits for that read. New reads below the
 * compact revision are rejected, and the response budget evicts a slow reader, so the wait is
 * bounded. When a snapshot replaces the state, every read restarts on the new state.
 */
import { Fifo, NumberMap, type Revision } from '@conclave/base';

export interface ActiveRead {
  /** The oldest revision that must remain readable. */
  readonly floor: Revision;
  /** Set by `ActiveReads`. */
  readId?: number;
  /** Starts or restarts the read. Earlier results are discarded and earlier callbacks never run. */
  restart(): void;
  /** The state was discarded. A read that cannot restart must remove itself. */
  suspend?(): void;
  /** A physical compaction is waiting for this read. */
  delaysCompaction?(): void;
}

export class ActiveReads {
  readonly #reads = new NumberMap<ActiveRead>();
  #lastId = 0;
  /** The reads that depend on a client's speed, and for which a compaction is waiting. */
  readonly #delaying = new Set<ActiveRead>();
  #resume: (() => void) | null = null;
  #retention: ActiveRead | null = null;

  get size(): number {
    return this.#reads.size;
  }

  add(read: ActiveRead): void {
    this.#reads.set((read.readId ??= ++this.#lastId), read);
  }

  remove(read: ActiveRead): void {
    this.#reads.delete(read.readId ?? 0);
    if (this.#delaying.size > 0 && this.#delaying.delete(read)) this.#notify();
  }

  /** The revision from which history is retained for watchers, or Infinity. */
  get retainedFrom(): Revision {
    return this.#retention?.floor ?? Infinity;
  }

  /** See `MvccStore.retainHistory`. */
  retain(floor: Revision): void {
    const old = this.#retention;
    if (floor === this.retainedFrom) return;
    this.#retention = floor === Infinity ? null : { floor, restart() {}, delaysCompaction() {} };
    if (this.#retention !== null) this.add(this.#retention);
    if (old !== null) this.remove(old);
  }

  /** Reports whether physical compaction at `revision` is safe for every active read. */
  allow(revision: Revision): boolean {
    let isAllowed = true;
    for (const read of this.#reads.values()) {
      if (read.floor >= revision) continue;
      isAllowed = false;
      if (read.delaysCompaction === undefined) continue;
      this.#delaying.add(read);
      read.delaysCompaction();
    }
    return isAllowed;
  }

  /** Calls `resume` once the responses that `allow` last found have ended, possibly at once. */
  afterResponses(resume: () => void): void {
    this.#resume = resume;
    this.#notify();
  }

  suspendAll(): void {
    this.retain(Infinity);
    for (const read of this.#reads.values()) read.suspend?.();
    this.#delaying.clear();
    this.#notify();
  }

  restartAll(): void {
    const reads = this.#reads.values();
    this.#reads.clear();
    for (const read of reads) read.restart();
  }

  #notify(): void {
    const resume = this.#resume;
    if (resume === null || this.#delaying.size > 0) return;
    this.#resume = null;
    resume();
  }
}

// Limits the engine reads that all large responses have in flight, so that a small read or a
// write's prefetch never queues behind them.

/** One less than the engine calls that the record store allows. */
const SLOTS = 3;

export class FetchSlots {
  #used = 0;
  readonly #waiting = new Fifo<() => void>();

  /** Runs `task` when a slot is free. The task must lead to exactly one `release`. */
  acquire(task: () => void): void {
    if (this.#used === SLOTS) return this.#waiting.push(task);
    this.#used++;
    task();
  }

  release(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#used--;
    else next();
  }

  /** Forgets all tasks, because their reads never complete after the store is reset. */
  clear(): void {
    this.#used = 0;
    this.#waiting.clear();
  }
}
