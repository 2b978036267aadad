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
}

export const UNLIMITED_MEMORY: MemoryCapacity = { heapBytes: Infinity, totalBytes: Infinity };

export interface Footprint {
  /** Objects on V8's heap. */
  readonly heapBytes: number;
  /** Buffers and other allocations outside the heap. */
  readonly nativeBytes: number;
}

/** The heap grows by at least 30% between two full collections. */
const HEAP_GROWTH = 1.3;

/** Returns the part of the capacity that the objects take, at the limit that they reach first. */
export function memoryShare(capacity: MemoryCapacity, { heapBytes, nativeBytes }: Footprint): number {
  const totalBytes = HEAP_GROWTH * heapBytes + nativeBytes;
  return Math.max(heapBytes / capacity.heapBytes, totalBytes / capacity.totalBytes);
}

/** The replicated state may take this share. The rest is reserved for watches, streams and connections. */
export const STATE_SHARE_MAX = 0.92;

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
