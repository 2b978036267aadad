import type { Clock, Engine, Probe } from '@conclave/base';
import type { Machine } from '@conclave/statemachine';

/** Of the quota: from there on every compaction's space is given back at once. */
const NEAR_QUOTA = 0.75;
/** Bytes of state rewritten a second, on average, for compactions that dropped little. */
const REWRITE_BYTES_PER_SECOND = 1024 * 1024;
/** Who waits for `free`; more are not made to wait. */
const WAITING_MAX = 1_000;

export interface SpaceReclaimPorts {
  readonly machine: Machine;
  readonly clock: Clock;
  readonly probe: Probe;
  /** The engine failed: the member cannot go on. */
  readonly failed: (message: string) => void;
}

/**
 * Gives back the disk space that compactions free, while the member serves.
 *
 * What a compaction drops is deleted at once, but its bytes stay in the engine's tables until these are
 * rewritten, which costs as much as what lives in them. So that is done at once where it pays: when half as
 * many versions were dropped as there are keys, or when the quota is near. Otherwise it waits, so that on
 * average few bytes are rewritten a second.
 */
export class SpaceReclaim {
  readonly #ports: SpaceReclaimPorts;
  readonly #quotaBytes: number;
  #engine: Engine;
  /** A compaction is awaited whose rows are not all deleted yet. */
  #awaiting = false;
  /** Rows were deleted whose space was not given back. */
  #isDue = false;
  #running = false;
  /** `store.droppedVersions` when the last reclaim began. */
  #dropped = 0;
  #restUntilMs = Number.NEGATIVE_INFINITY;
  #waiting: (() => void)[] = [];

  constructor(engine: Engine, quotaBytes: number, ports: SpaceReclaimPorts) {
    this.#engine = engine;
    this.#quotaBytes = quotaBytes;
    this.#ports = ports;
    this.compacted();
  }

  get #isPending(): boolean {
    return this.#awaiting || this.#isDue || this.#running;
  }

  /** A compaction was applied, or there is one in a state that was loaded. */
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

  /** A snapshot replaced the engine. */
  attach(engine: Engine): void {
    this.#engine = engine;
    this.compacted();
  }

  /** `done` once all is given back that compactions free; now, if there is nothing. */
  free(done: () => void): void {
    if (this.#isPending && this.#waiting.length < WAITING_MAX) this.#waiting.push(done);
    else done();
  }

  poll(nowMs: number): void {
    if (this.#running || !this.#isDue || !this.#pays(nowMs)) return;
    this.#running = true;
    this.#isDue = false;
    this.#dropped = this.#ports.machine.store.droppedVersions;
    const engine = this.#engine;
    const before = engine.sizeBytes().total;
    engine.reclaim((failure) => {
      this.#running = false;
      if (failure !== null) {
        this.#ports.failed(`cannot reclaim disk space: ${failure.message}`);
        return;
      }
      this.#told(nowMs, before, engine.sizeBytes().total);
    });
  }

  #told(startMs: number, before: number, after: number): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#restUntilMs = nowMs + (after / REWRITE_BYTES_PER_SECOND) * 1_000;
    this.#ports.probe.log('info', 'reclaimed disk space after compaction', {
      'size-before': before,
      'size-after': after,
      took: `${(nowMs - startMs).toFixed(3)}ms`,
    });
    if (this.#isPending) return;
    for (const done of this.#waiting.splice(0)) done();
  }

  #pays(nowMs: number): boolean {
    if (this.#waiting.length > 0) return true;
    const { store } = this.#ports.machine;
    const dropped = store.droppedVersions - this.#dropped;
    if (dropped > 0 && (nowMs >= this.#restUntilMs || 2 * dropped >= store.keyCount)) return true;
    const near = NEAR_QUOTA * this.#quotaBytes;
    return Number.isFinite(near) && this.#engine.sizeBytes().inUse >= near;
  }
}
