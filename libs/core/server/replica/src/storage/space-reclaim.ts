import { type DiskFailure, type Engine, fatalCauseOf } from '@conclave/base';
import type { ReplicaPorts } from '../options.js';

/** Above this fraction of the quota, space is reclaimed after every compaction. */
const NEAR_QUOTA = 0.75;
/** The average rewrite rate for compactions that dropped few versions. */
const REWRITE_BYTES_PER_SECOND = 1024 * 1024;
/** After a reclaim, the next one waits this many times its duration, unless it is urgent. */
const PAUSE_FACTOR = 9;
/** Maximum callers waiting in `free`. Further ones are called back immediately. */
const WAITING_MAX = 1_000;

/**
 * Reclaims the disk space that compactions free, while the member keeps serving.
 *
 * Deleted rows stay in the engine's tables until those are rewritten, at a cost proportional to the
 * number of live rows. The rewrite runs early if the dropped versions number at least half the keys,
 * or if the quota is near, but for at most a tenth of the time. Otherwise it is rate limited by size.
 */
export class SpaceReclaim {
  readonly #ports: ReplicaPorts;
  readonly #quotaBytes: number;
  #engine: Engine;
  /** Whether a compaction is still deleting rows. */
  #awaiting = false;
  /** Whether there are deleted rows whose space has not been reclaimed. */
  #isDue = false;
  #running = false;
  /** `store.droppedVersions` when the last reclaim started. */
  #dropped = 0;
  #throttledUntilMs = Number.NEGATIVE_INFINITY;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** Whether the last reclaim may have left space that is costly to free. */
  #isPartial = false;
  #waiting: (() => void)[] = [];

  constructor(engine: Engine, quotaBytes: number, ports: ReplicaPorts) {
    this.#engine = engine;
    this.#quotaBytes = quotaBytes;
    this.#ports = ports;
    this.compacted();
  }

  get #isPending(): boolean {
    return this.#awaiting || this.#isDue || this.#running;
  }

  /** Call this after a compaction was applied or a state was loaded. */
  compacted(): void {
    const { store } = this.#ports.machine;
    const revision = store.compactRevision;
    if (this.#awaiting || revision <= 0) return;
    this.#awaiting = true;
    store.whenCompacted(revision, () => {
      this.#awaiting = false;
      this.#isDue = true;
      if (store.compactRevision > revision) this.compacted();
    });
  }

  /** Call this after a snapshot replaced the engine. */
  attach(engine: Engine): void {
    this.#engine = engine;
    this.compacted();
  }

  /** Reclaims all space without the rate limits, and then calls `done`. */
  free(done: () => void): void {
    this.#isDue ||= this.#isPartial;
    if (this.#isPending && this.#waiting.length < WAITING_MAX) this.#waiting.push(done);
    else done();
  }

  poll(nowMs: number): void {
    if (this.#running || !this.#isDue || !this.#shouldReclaim(nowMs)) return;
    this.#running = true;
    this.#isDue = false;
    this.#dropped = this.#ports.machine.store.droppedVersions;
    const engine = this.#engine;
    const before = engine.sizeBytes().total;
    const isComplete = this.#waiting.length > 0;
    this.#isPartial = !isComplete;
    const done = (failure: DiskFailure | null): void => {
      this.#running = false;
      if (failure !== null) {
        this.#ports.fatal(`cannot reclaim disk space: ${failure.message}`, fatalCauseOf(failure));
        return;
      }
      this.#finish(nowMs, before, engine.sizeBytes().total);
    };
    engine.reclaim(done, isComplete);
  }

  #finish(startMs: number, before: number, after: number): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#throttledUntilMs = nowMs + (after / REWRITE_BYTES_PER_SECOND) * 1_000;
    this.#pausedUntilMs = nowMs + PAUSE_FACTOR * (nowMs - startMs);
    this.#ports.probe.log('info', 'reclaimed disk space after compaction', {
      'size-before': before,
      'size-after': after,
      took: `${(nowMs - startMs).toFixed(3)}ms`,
    });
    if (this.#isPending) return;
    for (const done of this.#waiting.splice(0)) done();
  }

  #shouldReclaim(nowMs: number): boolean {
    if (this.#waiting.length > 0) return true;
    const { inUse } = this.#engine.sizeBytes();
    if (inUse >= this.#quotaBytes) return true;
    if (nowMs < this.#pausedUntilMs) return false;
    const { store } = this.#ports.machine;
    const dropped = store.droppedVersions - this.#dropped;
    if (dropped > 0 && (nowMs >= this.#throttledUntilMs || 2 * dropped >= store.keyCount))
      return true;
    return inUse >= NEAR_QUOTA * this.#quotaBytes;
  }
}
