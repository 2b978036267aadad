/**
 * How fast this member makes its state for others: one pace for all snapshots to members, one for
 * all backups.
 *
 * While entries are applied at a rate that says clients write, pieces leave slowly: what a piece costs
 * here, on the wire and where it arrives competes with writes, and members often share a machine.
 * They leave in proportion to the writes, within bounds, since whoever gets the state has to make up
 * for all that was written meanwhile. A large state goes faster, so that none takes longer than
 * `secondsMax` for its bytes. When nobody writes, one piece a turn.
 *
 * Invariant: `#paidMs` is when the pieces so far would be through at the rates allowed.
 */
export interface SnapshotPaceOptions {
  readonly bytesPerSecondMin: number;
  readonly bytesPerSecondMax: number;
  /** Between the two, for each entry applied. */
  readonly bytesPerWrite: number;
  readonly secondsMax: number;
  /** Entries applied per second above which clients count as writing. */
  readonly writesPerSecond: number;
}

export interface SnapshotPacePorts {
  monotonicMs(): number;
  appliedIndex(): number;
  /** Of the state that is sent, about. */
  stateBytes(): number;
  /** `ms` 0: in a later turn. */
  later(task: () => void, ms: number): void;
}

/** What making a piece took, or a timer came late, is made up for, but no more than that. */
const BEHIND_MS_MAX = 50;

/** Rates are measured over at least so long. */
const WINDOW_MS = 500;

/** What was applied in a longer time tells little of this moment. */
const WINDOW_MS_MAX = 2_000;

export class SnapshotPace {
  readonly #options: SnapshotPaceOptions;
  readonly #ports: SnapshotPacePorts;
  #paidMs = 0;
  #markMs: number;
  #markIndex: number;
  /** Entries applied per second. Before the first window is over nobody knows; then slow is safe. */
  #writes: number;

  constructor(options: SnapshotPaceOptions, ports: SnapshotPacePorts) {
    this.#options = options;
    this.#ports = ports;
    this.#writes = options.writesPerSecond;
    this.#markMs = ports.monotonicMs();
    this.#markIndex = ports.appliedIndex();
  }

  /** `Pace` of the snapshot room. */
  readonly pause = (bytes: number, goOn: () => void): void => {
    const nowMs = this.#ports.monotonicMs();
    this.#count(nowMs);
    if (this.#writes < this.#options.writesPerSecond) {
      this.#paidMs = nowMs;
      return this.#ports.later(goOn, 0);
    }
    this.#paidMs = Math.max(this.#paidMs, nowMs - BEHIND_MS_MAX) + (1_000 * bytes) / this.#rate();
    this.#ports.later(goOn, Math.max(0, this.#paidMs - nowMs));
  };

  #rate(): number {
    const { bytesPerSecondMin, bytesPerSecondMax, bytesPerWrite, secondsMax } = this.#options;
    const fair = Math.min(bytesPerWrite * this.#writes, bytesPerSecondMax);
    return Math.max(bytesPerSecondMin, fair, this.#ports.stateBytes() / secondsMax);
  }

  #count(nowMs: number): void {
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
