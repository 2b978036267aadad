import { assertLe } from '@conclave/base';

const WINDOW_MS = 1_000;
const FIRST_PAUSE_MS = 60_000;
const PAUSE_MAX_MS = 3_600_000;

export interface SlowDiskOptions {
  /** A write that takes longer than this is slow. Usually the heartbeat interval. */
  readonly limitMs: number;
  /** The number of consecutive seconds in which more than 1% of the writes must be slow. */
  readonly windows: number;
}

/**
 * Detects that the leader's disk is slow enough to transfer leadership: the p99 latency of its log
 * writes exceeds the limit in `windows` consecutive seconds. A second without slow writes resets
 * the count.
 *
 * If all disks are slow, leadership must not circulate. After each transfer, the detector therefore
 * backs off for one minute, doubling up to an hour. `windows` healthy seconds reset the backoff.
 */
export class SlowDiskDetector {
  readonly #options: SlowDiskOptions;
  #windowEndMs = Number.NEGATIVE_INFINITY;
  #writes = 0;
  #slowWrites = 0;
  #slowWindows = 0;
  #fastWindows = 0;
  #pauseMs = FIRST_PAUSE_MS;
  #quietUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: SlowDiskOptions) {
    assertLe(1, options.windows, 'SlowDisk: at least one window');
    this.#options = options;
  }

  /** Records the duration of a log write. */
  recordWrite(ms: number): void {
    this.#writes++;
    if (ms > this.#options.limitMs) this.#slowWrites++;
  }

  /**
   * Call this periodically on the leader. Returns true once when leadership should be transferred.
   */
  poll(nowMs: number): boolean {
    if (nowMs < this.#windowEndMs) return false;
    this.#windowEndMs = nowMs + WINDOW_MS;
    const slow = this.#slowWrites * 100 > this.#writes;
    const fast = this.#writes > 0 && !slow;
    this.#writes = 0;
    this.#slowWrites = 0;
    this.#slowWindows = slow ? this.#slowWindows + 1 : 0;
    this.#fastWindows = fast ? this.#fastWindows + 1 : 0;
    if (this.#fastWindows >= this.#options.windows) this.#pauseMs = FIRST_PAUSE_MS;
    if (this.#slowWindows < this.#options.windows || nowMs < this.#quietUntilMs) return false;
    this.#slowWindows = 0;
    this.#quietUntilMs = nowMs + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS);
    return true;
  }

  /** Discards the samples when this member stops leading. */
  reset(): void {
    this.#writes = 0;
    this.#slowWrites = 0;
    this.#slowWindows = 0;
    this.#fastWindows = 0;
    this.#windowEndMs = Number.NEGATIVE_INFINITY;
  }
}
