/**
 * Returns free native memory to the operating system.
 *
 * glibc retains freed memory until `malloc_trim` is called. A trim locks each arena for many
 * milliseconds, and much longer if its thread is preempted. The event loop cannot allocate a buffer
 * meanwhile, so a busy process does not trim.
 */
import type { Clock } from '@conclave/base';
import { loadGlibcFunction } from './glibc.js';

/** Trimmed pages are often needed again, so frequent trims would cost page faults. */
const INTERVAL_MS = 5_000;
/** The largest share of the last interval for which the event loop may have been busy. */
const UTILIZATION_MAX = 0.25;

export interface TrimmerClock extends Pick<Clock, 'monotonicMs'> {
  /** The total time for which the event loop has been busy. */
  busyMs(): number;
}

/** Trims in the background, and then calls `done`. */
export type MallocTrim = (done: () => void) => void;

export class MallocTrimmer {
  readonly #clock: TrimmerClock;
  readonly #load: () => MallocTrim | null;
  /** Undefined until the first trim, because loading it would slow down a gateway's start. */
  #trim: MallocTrim | null | undefined;
  /** The start of the interval. Infinite while a trim is in progress, or if there is no `malloc_trim`. */
  #startMs = 0;
  #startBusyMs = 0;

  constructor(clock: TrimmerClock, load: () => MallocTrim | null = loadMallocTrim) {
    this.#clock = clock;
    this.#load = load;
    this.#startInterval();
  }

  /** Call when memory may have been freed. */
  trimIfDue(): void {
    const elapsedMs = this.#clock.monotonicMs() - this.#startMs;
    if (elapsedMs < INTERVAL_MS) return;
    const busyMs = this.#clock.busyMs() - this.#startBusyMs;
    if (busyMs > UTILIZATION_MAX * elapsedMs) return this.#startInterval();
    this.#startMs = Number.POSITIVE_INFINITY;
    this.#trim ??= this.#load();
    this.#trim?.(() => this.#startInterval());
  }

  #startInterval(): void {
    this.#startMs = this.#clock.monotonicMs();
    this.#startBusyMs = this.#clock.busyMs();
  }
}

function loadMallocTrim(): MallocTrim | null {
  const trim = loadGlibcFunction('int malloc_trim(size_t pad)');
  return trim && ((done) => trim.async(0, done));
}
