import { type EngineSnapshot, type Index, type Random, assert, assertLe } from '@conclave/base';
import { ChunkMarks } from './chunk-source.js';
import type { ReadHead, SnapshotHead } from '../types.js';

/**
 * The engine snapshots that are being sent or may be resumed. An interrupted transfer can resume
 * only from the same snapshot. Each pins space in the engine, so their number and idle time are
 * bounded.
 *
 * Invariants: a snapshot is released exactly once, and never while in use. After `clear`, the old
 * engine's snapshots are not offered again.
 */
export class KeptSnapshot {
  readonly id: bigint;
  readonly snapshot: EngineSnapshot;
  readonly head: SnapshotHead;
  readonly source: Source;
  readonly marks = new ChunkMarks();
  /** The members that it was offered to. */
  readonly targets = new Set<bigint>();
  users = 0;
  idleTicks = 0;

  constructor(id: bigint, snapshot: EngineSnapshot, head: SnapshotHead, source: Source) {
    this.id = id;
    this.snapshot = snapshot;
    this.head = head;
    this.source = source;
  }
}

/** Counts the snapshots of one engine. */
interface Source {
  held: number;
  /** Set by `clear`. */
  onEmpty: (() => void) | null;
}

export interface KeptOptions {
  readonly keptMax: number;
  readonly keptTicks: number;
}

export class KeptSnapshots {
  readonly #options: KeptOptions;
  readonly #readHead: ReadHead;
  readonly #random: Random;
  readonly #kept = new Set<KeptSnapshot>();
  /** Snapshots whose header is being read. */
  #opening = 0;
  #source: Source = { held: 0, onEmpty: null };

  constructor(options: KeptOptions, readHead: ReadHead, random: Random) {
    assertLe(1, options.keptMax, 'keptMax is at least 1');
    this.#options = options;
    this.#readHead = readHead;
    this.#random = random;
  }

  get size(): number {
    return this.#kept.size + this.#opening;
  }

  /** The lowest index of any snapshot, 0 while one is still unknown, or null if there is none. */
  get indexMin(): Index | null {
    if (this.#opening > 0) return 0;
    let lowest: Index | null = null;
    for (const { head, source } of this.#kept) {
      if (source !== this.#source) continue;
      if (lowest === null || head.index < lowest) lowest = head.index;
    }
    return lowest;
  }

  /** Acquires a snapshot that was already offered to `target` and is still recent enough. */
  again(target: bigint, indexMin: Index): KeptSnapshot | null {
    for (const kept of this.#kept) {
      if (kept.source !== this.#source) continue;
      if (kept.targets.has(target) && kept.head.index >= indexMin) {
        kept.users++;
        return kept;
      }
    }
    return null;
  }

  /** Takes and acquires a new snapshot. `done` receives it, or an error message. */
  open(
    take: () => EngineSnapshot,
    done: (kept: KeptSnapshot | null, failure: string) => void,
  ): void {
    if (!this.#makeRoom()) {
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
        letGo(source);
        done(null, failure ?? 'the state has no metadata');
        return;
      }
      const kept = new KeptSnapshot(this.#newId(), snapshot, head, source);
      kept.users = 1;
      this.#kept.add(kept);
      done(kept, '');
    });
  }

  /** Releases a snapshot. If `useful`, it is retained so that the transfer can resume. */
  release(kept: KeptSnapshot, useful: boolean): void {
    assert(kept.users > 0, 'only a snapshot in use is released');
    kept.users--;
    kept.idleTicks = 0;
    if (kept.users === 0 && (!useful || kept.source !== this.#source)) this.#drop(kept);
  }

  tick(): void {
    for (const kept of this.#kept) {
      if (kept.users === 0 && ++kept.idleTicks >= this.#options.keptTicks) this.#drop(kept);
    }
  }

  /**
   * Drops the current engine's idle snapshots, and calls `empty` once all its snapshots are
   * released. Snapshots that are opened afterwards belong to the next engine.
   */
  clear(empty: () => void): void {
    const ended = this.#source;
    this.#source = { held: 0, onEmpty: null };
    for (const kept of this.#kept) if (kept.users === 0) this.#drop(kept);
    if (ended.held === 0) empty();
    else ended.onEmpty = empty;
  }

  /**
   * Evicts the snapshot that has been idle longest if the limit is reached. False if none is idle.
   */
  #makeRoom(): boolean {
    if (this.size < this.#options.keptMax) return true;
    let idle: KeptSnapshot | null = null;
    for (const kept of this.#kept) {
      if (kept.users === 0 && (idle === null || kept.idleTicks > idle.idleTicks)) idle = kept;
    }
    if (idle === null) return false;
    this.#drop(idle);
    return true;
  }

  #drop(kept: KeptSnapshot): void {
    assert(this.#kept.delete(kept), 'a snapshot is dropped once');
    kept.snapshot.release();
    letGo(kept.source);
  }

  #newId(): bigint {
    for (;;) {
      const id = this.#random.uint64();
      if (id !== 0n) return id;
    }
  }
}

function letGo(source: Source): void {
  assert(source.held > 0, 'the snapshot count is positive');
  source.held--;
  if (source.held > 0 || source.onEmpty === null) return;
  const empty = source.onEmpty;
  source.onEmpty = null;
  empty();
}
