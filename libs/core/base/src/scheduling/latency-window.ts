/**
 * The cost that heavy clients may have in flight while light clients are protected.
 *
 * The log is first in, first out, so a light write waits for everything that was proposed before it.
 * As in delay-based congestion control, the window grows while write latency is near that of an
 * almost empty pipeline, and shrinks above it. A cluster with slow disks or distant members
 * therefore gets the larger window that it needs.
 *
 * That rule alone wastes a cluster with fast disks: its batches stay so small that most CPU time goes
 * to system calls. Up to `BATCHING_WINDOW`, the window may therefore raise latency to `BATCHING_MS`.
 */
const WINDOW_MIN = 16;
/** However slow the cluster becomes, the window allows this cost per millisecond of latency. */
const RATE_MIN = 1;
/** Enough for full throughput, and below the apply backlog at which all writes are rejected. */
export const WINDOW_MAX = 4_096;

/** The target latency, as a multiple of the baseline. */
const TARGET_FACTOR = 1.5;
/** Larger batches gain little throughput. */
export const BATCHING_WINDOW = 768;
export const BATCHING_MS = 75;
/** The weight of one round in the baseline. */
const BASELINE_GAIN = 0.05;
const GROWTH = 1.125;
const ROUND_MS_MIN = 10;

export class LatencyWindow {
  size = WINDOW_MIN;
  /** Set if the window has delayed a write in this round. An unused window does not grow. */
  isLimiting = false;
  /** The smallest size at the latency of the last round. */
  #floor = WINDOW_MIN;
  #baselineMs = 0;
  #roundStartMs = 0;
  #sumMs = 0;
  #count = 0;
  #peakCost = 0;

  /** Records an applied write. `inFlight` is the cost that heavy clients have in flight. */
  observe(startedMs: number, nowMs: number, inFlight: number): void {
    this.#sumMs += nowMs - startedMs;
    this.#count++;
    if (inFlight > this.#peakCost) this.#peakCost = inFlight;
    // A round lasts until a write that began in it is applied, so it reflects the last adjustment.
    if (startedMs < this.#roundStartMs || nowMs - this.#roundStartMs < ROUND_MS_MIN) return;
    this.#adjust(this.#sumMs / this.#count);
    this.#roundStartMs = nowMs;
    this.#sumMs = 0;
    this.#count = 0;
    this.#peakCost = 0;
    this.isLimiting = false;
  }

  /** Makes room if the writes in flight do not finish, for example because a leader lost them. */
  widen(): void {
    this.size = Math.min(WINDOW_MAX, 2 * this.size);
  }

  #adjust(meanMs: number): void {
    // Only a shallow pipeline may raise the baseline, or the target would follow the window.
    const isShallow = Math.min(this.size, this.#peakCost) <= this.#floor;
    // The first writes after a start are much slower than later ones.
    if (this.#baselineMs === 0 || meanMs < this.#baselineMs / 4) this.#baselineMs = meanMs;
    else if (isShallow || meanMs < this.#baselineMs) {
      // The limit keeps a single stall from inflating the baseline.
      this.#baselineMs += Math.min(meanMs - this.#baselineMs, this.#baselineMs) * BASELINE_GAIN;
    }
    let { size } = this;
    // The window that the rate of this round completes in `BATCHING_MS`.
    const batching = Math.min(BATCHING_WINDOW, (this.#peakCost * BATCHING_MS) / meanMs);
    // Halving also reveals a baseline that is too high.
    if (meanMs > this.#baselineMs * TARGET_FACTOR) size /= 2;
    else if (this.isLimiting) size *= GROWTH;
    this.#floor = Math.ceil(Math.max(WINDOW_MIN, meanMs * RATE_MIN));
    size = Math.max(size, Math.min(batching, 2 * this.size));
    this.size = Math.min(WINDOW_MAX, Math.max(this.#floor, Math.ceil(size)));
  }
}
