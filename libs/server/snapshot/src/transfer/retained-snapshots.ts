import { assert, assertLe, type EngineSnapshot, type Index, type Random } from '@conclave/base';
import type { ReadSnapshotHeader, SnapshotHeader } from '../types.js';
import { ChunkMarks } from './chunk-source.js';

/**
 * The engine snapshots that are being sent or may be resumed. An interrupted transfer can resume
 * only from the same snapshot. Each pins space in the engine, so their number and idle time are
 * bounded.
 *
 * Invariants: a snapshot is released exactly once, and never while in use. After `clear`, the old
 * engine's snapshots are not offered again.
 */
export class RetainedSnapshot {
  readonly id: bigint;
  readonly snapshot: EngineSnapshot;
  readonly head: SnapshotHeader;
  readonly source: EngineUsage;
  readonly marks = new ChunkMarks();
  /** The members that it was offered to. */
  readonly targets = new Set<bigint>();
  users = 0;
  idleTicks = 0;

  constructor(id: bigint, snapshot: EngineSnapshot, head: SnapshotHeader, source: EngineUsage) {
    this.id = id;
    this.snapshot = snapshot;
    this.head = head;
    this.source = source;
  }
}

/** Counts the snapshots of one engine. */
interface EngineUsage {
  held: number;
  /** Set by `clear`. */
  onEmpty: (() => void) | null;
}

export interface RetentionOptions {
  /** Maximum engine snapshots, whether in use or idle. */
  readonly retainedMax: number;
  /** How long an idle snapshot is retained. */
  readonly retentionTicks: number;
}

export class RetainedSnapshots {
  readonly #options: RetentionOptions;
  readonly #readHead: ReadSnapshotHeader;
  readonly #random: Random;
  readonly #retained = new Set<RetainedSnapshot>();
  /** Snapshots whose header is being read. */
  #opening = 0;
  #source: EngineUsage = { held: 0, onEmpty: null };

  constructor(options: RetentionOptions, readHead: ReadSnapshotHeader, random: Random) {
    assertLe(1, options.retainedMax, 'retainedMax is at least 1');
    this.#options = options;
    this.#readHead = readHead;
    this.#random = random;
  }

  get size(): number {
    return this.#retained.size + this.#opening;
  }

  /** The lowest index of any snapshot, 0 while one is still unknown, or null if there is none. */
  get indexMin(): Index | null {
    if (this.#opening > 0) return 0;
    let lowest: Index | null = null;
    for (const { head, source } of this.#retained) {
      if (source !== this.#source) continue;
      if (lowest === null || head.index < lowest) lowest = head.index;
    }
    return lowest;
  }

  /** Acquires a snapshot that was already offered to `target` and is still recent enough. */
  reuse(target: bigint, indexMin: Index): RetainedSnapshot | null {
    for (const retained of this.#retained) {
      if (retained.source !== this.#source) continue;
      if (retained.targets.has(target) && retained.head.index >= indexMin) {
        retained.users++;
        return retained;
      }
    }
    return null;
  }

  /** Takes and acquires a new snapshot. `done` receives it, or an error message. */
  open(
    take: () => EngineSnapshot,
    done: (retained: RetainedSnapshot | null, failure: string) => void,
  ): void {
    if (!this.#evictIfFull()) {
      done(null, 'too many snapshots are being sent');
      return;
    }
    const snapshot = take();
    const source = this.#source;
    source.held++;
    this.#opening++;
    this.#readHead(snapshot, (failure, head) => {
      this.#opening--;
      if (failure !== null || head === null) {
        snapshot.release();
        releaseUsage(source);
        done(null, failure ?? 'the state has no metadata');
        return;
      }
      const retained = new RetainedSnapshot(this.#newId(), snapshot, head, source);
      retained.users = 1;
      this.#retained.add(retained);
      done(retained, '');
    });
  }

  /** Releases a snapshot. If `useful`, it is retained so that the transfer can resume. */
  release(retained: RetainedSnapshot, useful: boolean): void {
    assert(retained.users > 0, 'only a snapshot in use is released');
    retained.users--;
    retained.idleTicks = 0;
    if (retained.users === 0 && (!useful || retained.source !== this.#source)) this.#drop(retained);
  }

  tick(): void {
    for (const retained of this.#retained) {
      if (retained.users === 0 && ++retained.idleTicks >= this.#options.retentionTicks)
        this.#drop(retained);
    }
  }

  /**
   * Drops the current engine's idle snapshots, and calls `empty` once all its snapshots are
   * released. Snapshots that are opened afterwards belong to the next engine.
   */
  clear(empty: () => void): void {
    const ended = this.#source;
    this.#source = { held: 0, onEmpty: null };
    for (const retained of this.#retained) if (retained.users === 0) this.#drop(retained);
    if (ended.held === 0) empty();
    else ended.onEmpty = empty;
  }

  /**
   * Evicts the snapshot that has been idle longest if the limit is reached. False if none is idle.
   */
  #evictIfFull(): boolean {
    if (this.size < this.#options.retainedMax) return true;
    let idle: RetainedSnapshot | null = null;
    for (const retained of this.#retained) {
      if (retained.users === 0 && (idle === null || retained.idleTicks > idle.idleTicks))
        idle = retained;
    }
    if (idle === null) return false;
    this.#drop(idle);
    return true;
  }

  #drop(retained: RetainedSnapshot): void {
    assert(this.#retained.delete(retained), 'a snapshot is dropped once');
    retained.snapshot.release();
    releaseUsage(retained.source);
  }

  #newId(): bigint {
    for (;;) {
      const id = this.#random.uint64();
      if (id !== 0n) return id;
    }
  }
}

function releaseUsage(source: EngineUsage): void {
  assert(source.held > 0, 'the snapshot count is positive');
  source.held--;
  if (source.held > 0 || source.onEmpty === null) return;
  const empty = source.onEmpty;
  source.onEmpty = null;
  empty();
}
