/**
 * A member's capacity, which follows its limit when the container is resized. V8's heap limit and the
 * sizes of the caches stay as they were at startup.
 */
import type { MemoryCapacity } from '@conclave/base';
import { cgroupLimits } from './cgroup-limit.js';
import { type LimitSources, hardLimits, processSources } from './hard-limits.js';
import type { MemoryLimit } from './memory-budget.js';
import { memberCapacity } from './memory-capacity.js';

export class ResizableCapacity implements MemoryCapacity {
  declare readonly heapBytes: number;
  declare readonly totalBytes: number;
  declare readonly lentBytes?: number;
  declare readonly idle?: NonNullable<MemoryCapacity['idle']>;
  readonly #configured: MemoryLimit;
  readonly #sources: () => LimitSources;
  readonly #heapLimitBytes: number;

  /** `configured` is the limit from which the caches were sized. */
  constructor(configured: MemoryLimit, sources = processSources) {
    const limits = hardLimits(sources());
    this.#configured = configured;
    this.#sources = sources;
    this.#heapLimitBytes = limits.heapBytes;
    Object.assign(this, memberCapacity(limits, configured));
  }

  refresh(): void {
    const sources = this.#sources();
    // A process that is out of file descriptors would otherwise appear to have no limit.
    if (cgroupLimits(sources.read) === null) return;
    const limits = { totalBytes: hardLimits(sources).totalBytes, heapBytes: this.#heapLimitBytes };
    Object.assign(this, memberCapacity(limits, this.#configured));
  }
}
