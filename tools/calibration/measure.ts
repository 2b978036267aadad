/** Measures a process that runs with `NODE_FLAGS`. */
import { getHeapSpaceStatistics } from 'node:v8';
import { type Footprint, residentBytes } from '@conclave/memory';

/** Background threads and discarded bytecode would change the results. */
export const NODE_FLAGS = ['--expose-gc', '--no-flush-bytecode', '--single-threaded'];

/** In the unit of the ledger, `residentBytes`. */
export interface Sizes {
  readonly counted: number;
  readonly measured: number;
}

/** Returns the size of the reachable objects and buffers. The allocator's own overhead is not visible. */
export function liveBytes(): number {
  // Buffers and the targets of weak references are freed only by a later collection.
  for (let i = 0; i < 2; i++) globalThis.gc?.();
  const heapBytes = getHeapSpaceStatistics()
    .filter((space) => !space.space_name.includes('code'))
    .reduce((bytes, space) => bytes + space.space_used_size, 0);
  const live: Footprint = { heapBytes, nativeBytes: process.memoryUsage().arrayBuffers };
  return residentBytes(live);
}
