/**
 * Limits the size of a flush to what the disk writes without stalling the log.
 *
 * The engine writes a flush at once, and an append on the same disk waits for it. The limit starts low, and
 * follows the delay that flushes cause. A fast disk, or a log on its own disk, removes it in a few flushes.
 * A throttled volume passes small bursts at full speed, so the limit grows cautiously after a delay.
 *
 * Small flushes cost CPU time, and a busy event loop delays appends on any disk. A busy member therefore
 * tolerates a longer delay, and raises the limit without that caution.
 */

/** The tolerated delay. It rises with the latency of an append, because any flush needs several syncs. */
const DELAY = { minMs: 25, maxMs: 100, appends: 4 };
const BYTES_MIN = 64 * 1024;
const INITIAL_BYTES = 256 * 1024;
/** The share by which one flush may raise the limit, and its factors after a delay and otherwise. */
const GROWTH = { min: 0.01, max: 1, afterDelay: 1 / 8, recovery: 1.1 };
/** The share of a core from which a member is busy, and the delay that it then tolerates. */
const BUSY = { cpuShare: 0.3, delayMsMax: 500 };

export class FlushSizer {
  bytesMax = INITIAL_BYTES;
  #growth = GROWTH.max;
  #lastAppendMs = 0;
  #lastCpuShare = 0;
  /** The latency of an append before the current flush, which a smaller flush would not reduce. */
  #baselineMs = 0;
  /** The slowest append since the current flush started, or -1. */
  #slowestMs = -1;

  appended(ms: number): void {
    this.#lastAppendMs = ms;
    if (ms > this.#slowestMs) this.#slowestMs = ms;
  }

  flushStarted(): void {
    this.#baselineMs = this.#lastAppendMs;
    this.#slowestMs = -1;
  }

  /**
   * `ms` is the duration of the flush, which bounds the delay that it can have caused. `cpuShare` is the
   * share of a core that the process has used since the previous flush.
   */
  flushEnded(bytes: number, ms: number, cpuShare = 0): void {
    if (bytes < BYTES_MIN) return;
    const delayMs = this.#slowestMs < 0 ? ms : Math.min(ms, this.#slowestMs - this.#baselineMs);
    // Compiling or collecting garbage can fill one short interval.
    const isBusy = Math.min(cpuShare, this.#lastCpuShare) >= BUSY.cpuShare;
    this.#lastCpuShare = cpuShare;
    const syncsMs = Math.min(DELAY.maxMs, DELAY.appends * this.#baselineMs);
    const delayMsMax = isBusy ? BUSY.delayMsMax : Math.max(DELAY.minMs, syncsMs);
    const fitting = (bytes * delayMsMax) / Math.max(delayMs, 1);
    if (delayMs > delayMsMax) {
      this.bytesMax = Math.max(BYTES_MIN, Math.min(this.bytesMax, fitting));
      this.#growth = Math.max(GROWTH.min, this.#growth * GROWTH.afterDelay);
    } else {
      const raised = Math.min(bytes, this.bytesMax) * (1 + (isBusy ? GROWTH.max : this.#growth));
      this.bytesMax = Math.max(this.bytesMax, Math.min(raised, fitting));
      this.#growth = Math.min(GROWTH.max, this.#growth * GROWTH.recovery);
    }
  }
}
