/**
 * Returns free native memory to the operating system.
 *
 * glibc gives each thread its own arena and keeps what is freed there. RocksDB allocates on every
 * thread of the pool, so under load about a quarter of the resident memory is free.
 */
import type { Clock } from '@conclave/base';

/** Trimmed pages are often needed again, so frequent trims would cost page faults. */
const INTERVAL_MS = 5_000;

/** Trims in the background, and then calls `done`. */
export type MallocTrim = (done: () => void) => void;

export class MallocTrimmer {
  readonly #clock: Clock;
  readonly #load: () => MallocTrim | null;
  /** Undefined until the first trim, because loading it would slow down every start. */
  #trim: MallocTrim | null | undefined;
  /** Infinite while a trim is in progress, or if there is no `malloc_trim`. */
  #nextMs: number;

  constructor(clock: Clock, load: () => MallocTrim | null = loadMallocTrim) {
    this.#clock = clock;
    this.#load = load;
    this.#nextMs = clock.monotonicMs() + INTERVAL_MS;
  }

  /** Call when memory may have been freed. */
  trimIfDue(): void {
    if (this.#clock.monotonicMs() < this.#nextMs) return;
    this.#nextMs = Number.POSITIVE_INFINITY;
    this.#trim ??= this.#load();
    this.#trim?.(() => void (this.#nextMs = this.#clock.monotonicMs() + INTERVAL_MS));
  }
}

/** Returns null unless the C library is glibc. */
function loadMallocTrim(): MallocTrim | null {
  try {
    const koffi = require('koffi') as typeof import('koffi');
    const trim = koffi.load(null).func('int malloc_trim(size_t pad)');
    return (done) => trim.async(0, done);
  } catch {
    return null;
  }
}
