/**
 * Paces snapshots and backups by the latency of client requests (ADR 9).
 * All work that uses one instance shares its rate.
 *
 * Work starts at full speed, and the latency just before it is the baseline. After each window, the
 * rate is halved if the mean latency was well above the baseline, and raised otherwise. It never
 * falls below a guaranteed rate, so that the work finishes under any load.
 */
import type { LatencyMeter } from '@conclave/replica';

export interface ThrottleOptions {
  /** The lowest guaranteed rate. */
  readonly bytesPerSecondMin: number;
  /** The guaranteed rate covers the whole state in this time, but is at most 96 MiB/s. */
  readonly targetSeconds: number;
}

export interface ThrottlePorts {
  monotonicMs(): number;
  /** The latencies to protect. Always returns the same meters. */
  latencies(): readonly LatencyMeter[];
  /** The approximate size of the state. */
  stateBytes(): number;
  /** Runs `task` after `ms`. With 0, it runs in a later event-loop iteration. */
  later(task: () => void, ms: number): void;
}

/** A higher guarantee would leave no room to back off on a gigabit network or a basic cloud disk. */
const GUARANTEED_BYTES_PER_SECOND_MAX = 96 * 1024 * 1024;

const WINDOW_MS = 100;
/** Clients are affected if the mean latency exceeds `baseline * LATENCY_FACTOR + SLACK_MS`. */
const LATENCY_FACTOR = 1.5;
const SLACK_MS = 3;
const DECREASE = 0.5;
const INCREASE = 1.25;

/** After this long without work, the next chunk starts at full speed with a new baseline. */
const IDLE_MS = 5_000;

/** The most time that is made up after a slow chunk or a late timer. It bounds a burst. */
const CATCH_UP_MS_MAX = 50;

/** A meter's baseline, and its totals at the start of the window. */
interface WatchedLatency {
  readonly meter: LatencyMeter;
  readonly limitMs: number;
  count: number;
  totalMs: number;
}

export class AdaptiveThrottle {
  readonly #options: ThrottleOptions;
  readonly #ports: ThrottlePorts;
  #watched: readonly WatchedLatency[] = [];
  /** Both rates are in bytes per millisecond. */
  #rate = 0;
  #guaranteedRate = 0;
  /** When the chunks so far would finish at `#rate`, and at `#guaranteedRate`. */
  #dueMs = Number.NEGATIVE_INFINITY;
  #guaranteedDueMs = 0;
  #windowStartMs = 0;
  #windowBytes = 0;

  constructor(options: ThrottleOptions, ports: ThrottlePorts) {
    this.#options = options;
    this.#ports = ports;
  }

  /** Implements `Throttle`. */
  readonly pause = (bytes: number, resume: () => void): void => {
    const nowMs = this.#ports.monotonicMs();
    if (nowMs - this.#dueMs > IDLE_MS) this.#start(nowMs);
    else if (nowMs - this.#windowStartMs >= WINDOW_MS) this.#adjust(nowMs);
    this.#windowBytes += bytes;
    const earliestMs = nowMs - CATCH_UP_MS_MAX;
    this.#dueMs = Math.max(this.#dueMs, earliestMs) + bytes / this.#rate;
    this.#guaranteedDueMs = Math.min(
      Math.max(this.#guaranteedDueMs, earliestMs) + bytes / this.#guaranteedRate,
      nowMs + CATCH_UP_MS_MAX,
    );
    // On a busy event loop, one chunk per iteration would be less than the guaranteed rate.
    if (Math.max(this.#dueMs, this.#guaranteedDueMs) < nowMs) resume();
    else this.#ports.later(resume, Math.max(0, this.#dueMs - nowMs));
  };

  #start(nowMs: number): void {
    this.#watched = this.#ports.latencies().map((meter) => ({
      meter,
      limitMs: meter.recentMs * LATENCY_FACTOR + SLACK_MS,
      count: 0,
      totalMs: 0,
    }));
    this.#dueMs = nowMs;
    this.#guaranteedDueMs = nowMs;
    this.#startWindow(nowMs, Number.POSITIVE_INFINITY);
  }

  #adjust(nowMs: number): void {
    const isAffected = this.#watched.some(
      ({ meter, limitMs, count, totalMs }) =>
        meter.totalMs - totalMs > limitMs * (meter.count - count),
    );
    // The work may be slower than the rate allows, and halving an unused allowance has no effect.
    const used = Math.min(this.#rate, this.#windowBytes / (nowMs - this.#windowStartMs));
    this.#startWindow(nowMs, isAffected ? used * DECREASE : this.#rate * INCREASE);
  }

  #startWindow(nowMs: number, rate: number): void {
    const { bytesPerSecondMin, targetSeconds } = this.#options;
    const needed = this.#ports.stateBytes() / targetSeconds;
    this.#guaranteedRate =
      Math.max(bytesPerSecondMin, Math.min(needed, GUARANTEED_BYTES_PER_SECOND_MAX)) / 1_000;
    this.#rate = Math.max(this.#guaranteedRate, rate);
    this.#windowStartMs = nowMs;
    this.#windowBytes = 0;
    for (const watched of this.#watched) {
      watched.count = watched.meter.count;
      watched.totalMs = watched.meter.totalMs;
    }
  }
}
