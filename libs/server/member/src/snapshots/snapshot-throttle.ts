/**
 * Throttles outgoing state. One instance is shared by all snapshots, and another by all backups.
 *
 * While clients are writing, chunks are sent slowly, because they compete with the writes for CPU,
 * network and disk. The rate is proportional to the write rate, within bounds, because the receiver
 * must also catch up on those writes. A large state is sent fast enough to finish within
 * `secondsMax`. Without writes, one chunk is sent per event-loop iteration.
 *
 * Invariant: `#paidMs` is the time at which the chunks so far would finish at the allowed rates.
 */
export interface SnapshotThrottleOptions {
  readonly bytesPerSecondMin: number;
  readonly bytesPerSecondMax: number;
  /** The bytes allowed per applied entry, within the two bounds. */
  readonly bytesPerWrite: number;
  readonly secondsMax: number;
  /** Throttling starts at this many applied entries per second. */
  readonly writesPerSecond: number;
}

export interface SnapshotThrottlePorts {
  monotonicMs(): number;
  appliedIndex(): number;
  /** The approximate size of the state. */
  stateBytes(): number;
  /** Runs `task` after `ms`. With 0, it runs in a later event-loop iteration. */
  later(task: () => void, ms: number): void;
}

/** The most time that is made up after a slow chunk or a late timer. */
const BEHIND_MS_MAX = 50;

/** The minimum window for measuring the write rate. */
const WINDOW_MS = 500;

/** A longer window says little about the current write rate. */
const WINDOW_MS_MAX = 2_000;

export class SnapshotThrottle {
  readonly #options: SnapshotThrottleOptions;
  readonly #ports: SnapshotThrottlePorts;
  #paidMs = 0;
  #markMs: number;
  #markIndex: number;
  /**
   * Applied entries per second. Until the first window ends, it is assumed that clients are
   * writing.
   */
  #writes: number;

  constructor(options: SnapshotThrottleOptions, ports: SnapshotThrottlePorts) {
    this.#options = options;
    this.#ports = ports;
    this.#writes = options.writesPerSecond;
    this.#markMs = ports.monotonicMs();
    this.#markIndex = ports.appliedIndex();
  }

  /** Implements `Throttle`. */
  readonly pause = (bytes: number, resume: () => void): void => {
    const nowMs = this.#ports.monotonicMs();
    this.#measureWrites(nowMs);
    if (this.#writes < this.#options.writesPerSecond) {
      this.#paidMs = nowMs;
      return this.#ports.later(resume, 0);
    }
    this.#paidMs = Math.max(this.#paidMs, nowMs - BEHIND_MS_MAX) + (1_000 * bytes) / this.#rate();
    this.#ports.later(resume, Math.max(0, this.#paidMs - nowMs));
  };

  #rate(): number {
    const { bytesPerSecondMin, bytesPerSecondMax, bytesPerWrite, secondsMax } = this.#options;
    const fair = Math.min(bytesPerWrite * this.#writes, bytesPerSecondMax);
    return Math.max(bytesPerSecondMin, fair, this.#ports.stateBytes() / secondsMax);
  }

  #measureWrites(nowMs: number): void {
    const elapsedMs = nowMs - this.#markMs;
    if (elapsedMs < WINDOW_MS) return;
    const index = this.#ports.appliedIndex();
    const writes = (1_000 * (index - this.#markIndex)) / elapsedMs;
    const isOld = elapsedMs > WINDOW_MS_MAX;
    this.#writes = isOld ? Math.max(writes, this.#options.writesPerSecond) : writes;
    this.#markMs = nowMs;
    this.#markIndex = index;
  }
}
