import {
  type DataDirectory,
  type Engine,
  type EngineReader,
  type Index,
  type Probe,
  type Random,
  assert,
  assertLe,
} from '@conclave/base';
import {
  type ReadSnapshotHeader,
  type RowSource,
  SnapshotFormat,
  type SnapshotHeader,
} from '../types.js';
import { ChunkMarks } from './chunk-source.js';
import { BLOCK_OVERHEAD_BYTES, FileManifest, scanFileRows } from './file-rows.js';

/** A member's state at one index, in the form in which it is sent. */
export interface CapturedState {
  readonly format: SnapshotFormat;
  readonly head: SnapshotHeader;
  readonly rows: RowSource;
  readonly chunkBytes: number;
}

export interface CaptureOptions {
  /** The size of a chunk of rows. At most 1 MiB. */
  readonly chunkBytes: number;
  /** The file data in one chunk. With `BLOCK_OVERHEAD_BYTES`, at most 1 MiB. */
  readonly fileBlockBytes: number;
}

export interface CapturePorts {
  readonly directory: Pick<DataDirectory, 'checkpoint'>;
  /** The member's current engine. Installing a snapshot replaces it. */
  engine(): Engine;
  readonly readHead: ReadSnapshotHeader;
  readonly probe: Probe;
}

/** Receives the state, whose rows the caller must release, or an error message. */
export type CaptureDone = (state: CapturedState | string) => void;

const NO_METADATA = 'the state has no metadata';

/** Captures files if a checkpoint can be created, or else rows. */
export function captureState(
  options: CaptureOptions,
  ports: CapturePorts,
  done: CaptureDone,
): void {
  const engine = ports.engine();
  captureFiles(engine, options, ports, (state) => {
    if (typeof state !== 'string') return done(state);
    ports.probe.log('warn', 'cannot create a checkpoint; sending rows instead', { error: state });
    captureRows(engine, options, ports, done);
  });
}

function captureRows(
  engine: Engine,
  { chunkBytes }: CaptureOptions,
  ports: CapturePorts,
  done: CaptureDone,
): void {
  const snapshot = engine.snapshot();
  ports.readHead(snapshot, (failure, head) => {
    if (head === null) {
      snapshot.release();
      return done(failure ?? NO_METADATA);
    }
    done({ format: SnapshotFormat.ROWS, head, rows: snapshot, chunkBytes });
  });
}

function captureFiles(
  engine: Engine,
  { fileBlockBytes }: CaptureOptions,
  ports: CapturePorts,
  done: CaptureDone,
): void {
  let head: SnapshotHeader | string = NO_METADATA;
  const inspect = (reader: EngineReader, inspected: () => void): void =>
    ports.readHead(reader, (failure, found) => {
      head = found ?? failure ?? NO_METADATA;
      inspected();
    });
  ports.directory.checkpoint(engine, inspect, (failure, checkpoint) => {
    if (checkpoint === null) return done(`${failure?.code}: ${failure?.message}`);
    if (typeof head === 'string') {
      checkpoint.release();
      return done(head);
    }
    const manifest = new FileManifest(checkpoint.files, fileBlockBytes);
    const rows = { scan: scanFileRows(manifest, checkpoint), release: () => checkpoint.release() };
    const chunkBytes = fileBlockBytes + BLOCK_OVERHEAD_BYTES;
    done({ format: SnapshotFormat.FILES, head, rows, chunkBytes });
  });
}

/**
 * The snapshots that are being sent or may be resumed. An interrupted transfer can resume only from
 * the same snapshot. Each pins disk space, as an engine snapshot or a checkpoint, so their number
 * and idle time are bounded.
 *
 * Invariants: a snapshot is released exactly once, and never while in use. After `clear`, the old
 * engine's snapshots are not offered again.
 */
export interface RetainedSnapshot extends CapturedState {
  readonly id: bigint;
  /** The member that it is for. */
  readonly target: bigint;
  readonly source: EngineUsage;
  readonly marks: ChunkMarks;
  isInUse: boolean;
  idleTicks: number;
}

/** Counts the snapshots of one engine. */
interface EngineUsage {
  held: number;
  /** Set by `clear`. */
  onEmpty: (() => void) | null;
}

export interface RetentionOptions {
  /** Maximum snapshots, whether in use or idle. */
  readonly retainedMax: number;
  /** How long an idle snapshot is retained. */
  readonly retentionTicks: number;
}

export class RetainedSnapshots {
  readonly #options: RetentionOptions;
  readonly #random: Random;
  readonly #retained = new Set<RetainedSnapshot>();
  /** Snapshots that are being captured. */
  #opening = 0;
  #source: EngineUsage = { held: 0, onEmpty: null };

  constructor(options: RetentionOptions, random: Random) {
    assertLe(1, options.retainedMax, 'retainedMax is at least 1');
    this.#options = options;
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

  /** Acquires an idle snapshot for `target` that it can still use, and drops those that it cannot. */
  reuse(target: bigint, indexMin: Index): RetainedSnapshot | null {
    for (const retained of this.#retained) {
      if (retained.isInUse || retained.target !== target) continue;
      if (retained.head.index >= indexMin) {
        retained.isInUse = true;
        return retained;
      }
      this.#drop(retained);
    }
    return null;
  }

  /** Captures and acquires a new snapshot. `done` receives it, or an error message. */
  open(
    target: bigint,
    capture: (done: CaptureDone) => void,
    done: (retained: RetainedSnapshot | string) => void,
  ): void {
    if (!this.#evictIfFull()) return done('too many snapshots are being sent');
    const source = this.#source;
    source.held++;
    this.#opening++;
    capture((state) => {
      this.#opening--;
      if (typeof state === 'string') {
        releaseUsage(source);
        return done(state);
      }
      const id = this.#newId();
      const marks = new ChunkMarks();
      const retained = { ...state, id, target, source, marks, isInUse: true, idleTicks: 0 };
      this.#retained.add(retained);
      done(retained);
    });
  }

  /** Releases a snapshot. If `useful`, it is retained so that the transfer can resume. */
  release(retained: RetainedSnapshot, useful: boolean): void {
    assert(retained.isInUse, 'only a snapshot in use is released');
    retained.isInUse = false;
    retained.idleTicks = 0;
    if (!useful || retained.source !== this.#source) this.#drop(retained);
  }

  tick(): void {
    for (const retained of this.#retained) {
      if (!retained.isInUse && ++retained.idleTicks >= this.#options.retentionTicks)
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
    for (const retained of this.#retained) if (!retained.isInUse) this.#drop(retained);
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
      if (!retained.isInUse && (idle === null || retained.idleTicks > idle.idleTicks))
        idle = retained;
    }
    if (idle === null) return false;
    this.#drop(idle);
    return true;
  }

  #drop(retained: RetainedSnapshot): void {
    assert(this.#retained.delete(retained), 'a snapshot is dropped once');
    retained.rows.release();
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
