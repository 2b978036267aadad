/** Collects garbage before a large allocation if the process is close to its memory limit. */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { backstopBytes } from '@conclave/memory';
import { loadBlockingTrim } from './glibc.js';
import { anonymousBytes } from './memory-host.js';

/** Shares of the limit: the size from which to collect, and the growth between two collections. */
const THRESHOLD_SHARE = 3 / 4;
const GROWTH_SHARE = 1 / 16;
/** Between this share and the limit, less garbage fits. Above it, more collections would not help. */
const TIGHT_SHARE = 7 / 8;
const TIGHT_GROWTH_SHARE = 1 / 64;
/** What a burst of requests can allocate between two checks. Garbage gets half of the rest. */
const UNANNOUNCED_BYTES = 24 * 2 ** 20;
/** Above the threshold, a scavenge follows each time that this share has been allocated. */
const SCAVENGE_SHARE = 1 / 32;
/** The resident size includes about this much of the program's files, which the kernel can reclaim. */
const FILE_BYTES = 64 * 2 ** 20;
/** A forced collection is not incremental. With more small objects, it happens only to avoid being killed. */
const OLD_SPACE_BYTES_MAX = 64 * 2 ** 20;
/** In a larger process, a trim could delay heartbeats too, so it happens only to avoid being killed. */
const TRIMMED_BYTES_MAX = 512 * 2 ** 20;

export interface ProcessMemory {
  residentBytes(): number;
  /** The part that the kernel cannot reclaim. It takes longer to read. */
  anonymousBytes(): number;
  oldSpaceBytes(): number;
  /** Returns the size of the buffers that it has freed. */
  collect(): number;
  /** Frees the buffers that have died young, which takes about a millisecond. */
  scavenge(): void;
  /** Returns freed small buffers to the system. RocksDB's large allocations cannot reuse them. */
  trim(): void;
  /** Compacts the heap, and returns the empty pages that V8 keeps for reuse. It takes several collections. */
  shrinkHeap(): void;
}

/**
 * V8 frees a buffer only at a collection, and does not schedule those by the size of the process. A
 * large value is copied several times on its way to RocksDB, so dead copies can outnumber live ones.
 */
export class EarlyCollector {
  readonly #limitBytes: number;
  readonly #hardLimitBytes: number;
  readonly #memory: ProcessMemory;
  /** The lowest resident size since the last collection. A process that does not grow needs none. */
  #lowestBytes = 0;
  #lowestSinceShrinkBytes = 0;
  #unscavengedBytes = 0;

  constructor(
    limitBytes: number,
    memory: ProcessMemory = processMemory(),
    hardLimitBytes = Infinity,
  ) {
    this.#hardLimitBytes = hardLimitBytes;
    this.#limitBytes = limitBytes;
    this.#memory = memory;
  }

  /** Returns the bytes that remain below the threshold after the allocation, which may be negative. */
  beforeAllocating(bytes: number): number {
    const memory = this.#memory;
    this.#unscavengedBytes += bytes;
    const residentBytes = this.#usedBytes();
    this.#lowestBytes = Math.min(this.#lowestBytes, residentBytes);
    this.#lowestSinceShrinkBytes = Math.min(this.#lowestSinceShrinkBytes, residentBytes);
    const spareBytes = THRESHOLD_SHARE * this.#limitBytes - residentBytes - bytes;
    if (spareBytes < 0 && this.#unscavengedBytes >= SCAVENGE_SHARE * this.#limitBytes) {
      this.#unscavengedBytes = 0;
      memory.scavenge();
    }
    if (spareBytes >= 0 || !this.#hasGrown(residentBytes + bytes)) return spareBytes;
    const isCritical = this.#isCritical(bytes);
    if (isCritical && this.#freesEnoughYoung(bytes)) return spareBytes;
    if (isCritical || memory.oldSpaceBytes() <= OLD_SPACE_BYTES_MAX) {
      // A process grows again after a trim, so trimming every time would cause continual collections.
      const hasFreedMuch = memory.collect() >= GROWTH_SHARE * this.#limitBytes;
      if (isCritical || (hasFreedMuch && residentBytes < TRIMMED_BYTES_MAX)) memory.trim();
      if (isCritical && this.#isCritical(bytes)) this.#shrinkIfGrown();
      this.#lowestBytes = this.#usedBytes();
    }
    return spareBytes;
  }

  /** Refused input dies young. Freeing it takes a few milliseconds, and a full collection about a hundred. */
  #freesEnoughYoung(bytes: number): boolean {
    this.#memory.scavenge();
    // Another thread frees the buffers, and the next collection waits for it.
    this.#memory.scavenge();
    this.#memory.trim();
    return !this.#hasGrown(this.#usedBytes() + bytes);
  }

  #hasGrown(toBytes: number): boolean {
    return toBytes - this.#lowestBytes >= this.#growthBytes();
  }

  /** Returns how much the process may grow between two collections. */
  #growthBytes(): number {
    const [limit, lowest] = [this.#limitBytes, this.#lowestBytes];
    const [min, max] = [TIGHT_GROWTH_SHARE * limit, GROWTH_SHARE * limit];
    if (lowest >= limit + FILE_BYTES) return max;
    if (lowest > TIGHT_SHARE * limit) return min;
    return Math.max(min, Math.min(max, (limit - UNANNOUNCED_BYTES - lowest) / 2));
  }

  #isCritical(bytes: number): boolean {
    return this.#memory.anonymousBytes() + bytes > backstopBytes(this.#hardLimitBytes);
  }

  #shrinkIfGrown(): void {
    if (this.#usedBytes() - this.#lowestSinceShrinkBytes < GROWTH_SHARE * this.#limitBytes) return;
    this.#memory.shrinkHeap();
    this.#memory.trim();
    this.#lowestSinceShrinkBytes = this.#usedBytes();
  }

  /** At a limit that it enforces, the kernel reclaims the program's files. They then do not count. */
  #usedBytes(): number {
    const residentBytes = this.#memory.residentBytes();
    const isEnforced = this.#limitBytes >= this.#hardLimitBytes;
    if (!isEnforced || residentBytes < this.#limitBytes / 2) return residentBytes;
    return this.#memory.anonymousBytes() || residentBytes;
  }
}

export function processMemory(): ProcessMemory {
  let exposed: NodeJS.GCFunction | undefined;
  const gc = (options?: NodeJS.GCOptions): void => {
    if (exposed === undefined) {
      setFlagsFromString('--expose-gc');
      exposed = runInNewContext('gc') as NodeJS.GCFunction;
    }
    if (options === undefined) exposed();
    else exposed(options);
  };
  let trim: (() => void) | undefined;
  return {
    trim: () => (trim ??= loadBlockingTrim())(),
    residentBytes() {
      try {
        return process.memoryUsage.rss();
      } catch {
        // It opens a file in /proc, which fails if the process has no free descriptor.
        return 0;
      }
    },
    anonymousBytes: () => anonymousBytes('self'),
    oldSpaceBytes: () =>
      getHeapSpaceStatistics().find((one) => one.space_name === 'old_space')?.space_used_size ?? 0,
    scavenge: () => gc({ type: 'minor' }),
    // Node.js 20 keeps no empty pages, and takes this for a scavenge.
    shrinkHeap: () => gc({ type: 'major', flavor: 'last-resort' }),
    collect() {
      const before = getHeapStatistics().external_memory;
      gc();
      // Another thread frees the buffers, and the next collection waits for it.
      gc({ type: 'minor' });
      return before - getHeapStatistics().external_memory;
    },
  };
}
