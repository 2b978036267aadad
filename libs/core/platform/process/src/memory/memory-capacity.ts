/** Derives a server's capacity from the limits that really end its process. `--memory-limit` is not one. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { MemoryCapacity } from '@conclave/base';

const MIB = 2 ** 20;

export interface HardLimits {
  /** The limit of the container, or else the machine's memory. */
  readonly totalBytes: number;
  readonly heapBytes: number;
}

export function hardLimits(): HardLimits {
  return {
    totalBytes: Math.min(process.constrainedMemory() || Infinity, totalmem()),
    heapBytes: getHeapStatistics().heap_size_limit,
  };
}

export function memberCapacity(limits: HardLimits): MemoryCapacity {
  return { heapBytes: heapCapacity(limits), totalBytes: 0.8 * limits.totalBytes - 80 * MIB };
}

export function gatewayCapacity(limits: HardLimits): MemoryCapacity {
  return { heapBytes: heapCapacity(limits), totalBytes: 0.8 * limits.totalBytes - 50 * MIB };
}

function heapCapacity({ heapBytes }: HardLimits): number {
  return 0.85 * heapBytes - 30 * MIB;
}
