/**
 * The memory that a server has for what clients create: keys, versions and leases, and watches, streams
 * and connections.
 *
 * A server counts these objects and multiplies by their measured sizes. It does not read its resident size,
 * which includes garbage and caches.
 */

/** What remains below the two limits that end the process, after the program, its caches and its queues. */
export interface MemoryCapacity {
  /** Below V8's limit on the heap. */
  readonly heapBytes: number;
  /** Below the limit of the container or the machine. It includes the heap. */
  readonly totalBytes: number;
  /** What a member's clients may use in addition to `totalBytes`, less the present size of its caches. */
  readonly lentBytes?: number;
  /** If this is absent, no request is refused for its own memory. */
  readonly idle?: IdleMemory;
  /** Updates the fields from the present limits, which change if a container is resized. It reads files. */
  refresh?(): void;
}

/** What a member without data has free. One large request may take all of it. */
export interface IdleMemory {
  readonly heapBytes: number;
  readonly totalBytes: number;
  /** The part of `totalBytes` that the caches take once they have filled. */
  readonly cacheBytes: number;
}

export const UNLIMITED_MEMORY: MemoryCapacity = { heapBytes: Infinity, totalBytes: Infinity };

export interface Footprint {
  /** Objects on V8's heap. */
  readonly heapBytes: number;
  /** Buffers and other allocations outside the heap. */
  readonly nativeBytes: number;
}

/** A footprint that its owner updates. */
export type Tally = { -readonly [Field in keyof Footprint]: number };

/** What a typed array with its own buffer takes in addition to its contents. */
export const TYPED_ARRAY: Footprint = { heapBytes: 190, nativeBytes: 110 };
/** An entry of a large `Map` takes 28 bytes, and the table is between half full and full. */
export const MAP_ENTRY_BYTES = 42;
/** A string takes this much, and one byte for each character. It includes the average padding. */
export const STRING_BYTES = 20;

/** The heap grows by at least 30% between two full collections. */
const HEAP_GROWTH = 1.3;

/** Returns the memory that the objects take from the limit of the container. */
export function residentBytes({ heapBytes, nativeBytes }: Footprint): number {
  return HEAP_GROWTH * heapBytes + nativeBytes;
}

/** Returns the part of the capacity that the objects take, at the limit that they reach first. */
export function memoryShare(capacity: MemoryCapacity, footprint: Footprint): number {
  const heapShare = footprint.heapBytes / capacity.heapBytes;
  return Math.max(heapShare, residentBytes(footprint) / capacity.totalBytes);
}

/** The replicated state may take this share. The rest is reserved for watches, streams and connections. */
export const STATE_SHARE_MAX = 0.92;

/** From this usage of a budget, logs, `doctor` and the shipped alert warn. */
export const MEMORY_WARNING_RATIO = 0.75;

/** A server's `state` is what its cluster stores, and `clients` are its watches, streams and connections. */
export type MemoryBudgetName = 'state' | 'clients';

/** What `conclave_memory_usage_ratio` reports about one budget. */
export interface MemoryUsage {
  /** Growth is refused at 1. */
  readonly ratio: number;
  /** The kind of object that takes the most, such as `versions` or `watches`. */
  readonly kind: string;
  /** The client address or key prefix that holds the most of that kind, or empty. */
  readonly owner: string;
}

/** Stops a member from loading a state that would end its process. */
export interface LoadLimit {
  /** Reports whether the process is about to run out of memory. */
  isExceeded(loaded: Footprint): boolean;
  /** Frees what the caller has discarded. */
  collect(): void;
  /** Returns an error message with the limits that a state of this size needs. */
  describe(needed: Footprint): string;
}
