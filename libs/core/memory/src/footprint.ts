/** The units in which objects and memory are counted. */

/** An amount of memory below each of the two limits that end a process. */
export interface MemoryCapacity {
  /** Below V8's limit on the old generation of the heap. */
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

/** Stops a member from loading a state that would end its process. */
export interface LoadLimit {
  /** Reports whether the process is about to run out of memory. */
  isExceeded(loaded: Footprint): boolean;
  /** Frees what the caller has discarded. */
  collect(): void;
  /** Returns an error message with the limits that a state of this size needs. */
  describe(needed: Footprint): string;
}
