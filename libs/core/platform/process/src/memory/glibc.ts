/** Tunes glibc's memory allocator. */
import type { Clock } from '@conclave/base';
import { loadCFunction } from '../c-library.js';

/** Trimmed pages are often needed again, so frequent trims would cost page faults. */
const INTERVAL_MS = 5_000;
/** The largest share of the last interval for which the event loop may have been busy. */
const UTILIZATION_MAX = 0.25;
const BUSY_BUFFER_BYTES_MAX = 64 * 2 ** 20;

export interface TrimmerClock extends Pick<Clock, 'monotonicMs'> {
  /** The total time for which the event loop has been busy. */
  busyMs(): number;
}

/** Trims in the background, and then calls `done`. */
export type MallocTrim = (done: () => void) => void;

/**
 * Returns free native memory to the operating system.
 *
 * glibc retains freed memory until `malloc_trim` is called. A trim locks each arena for many
 * milliseconds, and much longer if its thread is preempted. The event loop cannot allocate a buffer
 * meanwhile, so a busy process trims only if it has few buffers, which keeps the trim short.
 */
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
  trimIfDue(bufferBytes: number): void {
    const elapsedMs = this.#clock.monotonicMs() - this.#startMs;
    if (elapsedMs < INTERVAL_MS) return;
    const busyMs = this.#clock.busyMs() - this.#startBusyMs;
    const isBusy = busyMs > UTILIZATION_MAX * elapsedMs;
    if (isBusy && bufferBytes > BUSY_BUFFER_BYTES_MAX) return this.#startInterval();
    this.#startMs = Number.POSITIVE_INFINITY;
    this.#trim ??= this.#load();
    this.#trim?.(() => this.#startInterval());
  }

  #startInterval(): void {
    this.#startMs = this.#clock.monotonicMs();
    this.#startBusyMs = this.#clock.busyMs();
  }
}

const MALLOC_TRIM = 'int malloc_trim(size_t pad)';

/** The function blocks for a time that grows with the size of the process. */
export function loadBlockingTrim(): () => void {
  const trim = loadCFunction(MALLOC_TRIM);
  return () => void trim?.(0);
}

function loadMallocTrim(): MallocTrim | null {
  const trim = loadCFunction(MALLOC_TRIM);
  return trim && ((done) => trim.async(0, done));
}

/** Parameters of `mallopt`. */
const M_MMAP_THRESHOLD = -3;
const M_ARENA_MAX = -8;
const ARENAS_MAX = 2;
/** glibc's initial threshold. */
const MMAP_THRESHOLD_BYTES = 128 * 1024;

/**
 * Makes new threads share the existing arenas. By default each thread gets its own, which retains
 * what is freed there. RocksDB allocates on every thread of the pool, so under load about a quarter
 * of the resident memory would be free. Call this before the pool is used.
 */
export function limitMallocArenas(): void {
  setMallocOption('MALLOC_ARENA_MAX', M_ARENA_MAX, ARENAS_MAX);
}

/**
 * Maps large buffers individually, so that freeing one returns its memory, at the cost of page
 * faults. By default, glibc raises the threshold to the largest freed size, and a member that
 * handles large requests then retains about 100 MiB of free memory.
 */
export function fixMmapThreshold(): void {
  setMallocOption('MALLOC_MMAP_THRESHOLD_', M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
}

/** An operator's environment variable takes precedence. */
function setMallocOption(variable: string, parameter: number, value: number): void {
  if (process.env[variable] !== undefined) return;
  loadCFunction('int mallopt(int parameter, int value)')?.(parameter, value);
}
