/**
 * Detects that a member is running out of memory while it loads its state.
 *
 * This is the only refusal that measures the process. An estimate could refuse data that does fit, and
 * during a load, the store's caches are empty.
 */
import { getHeapSpaceStatistics } from 'node:v8';
import {
  type Footprint,
  type LoadLimit,
  MEMORY_WARNING_RATIO,
  STATE_SHARE_MAX,
  type MemoryCapacity,
  memberPlan,
  memoryShare,
} from '@conclave/memory';
import { processMemory } from './early-collector.js';
import { startupLimits } from './hard-limits.js';
import { anonymousBytes } from './memory-host.js';

const MIB = 2 ** 20;
/** Above this part of a limit, V8 only collects garbage, or the member has no room to serve. */
const FULL = 0.93;
/** The process is measured from this share of the capacity, which allows for an estimate that is too low. */
const MEASURED_SHARE = 0.5;
const STEP_BYTES = 64 * MIB;

export interface UsedMemory {
  /** In the same terms as the limits. */
  used(): MemoryCapacity;
  collect(): void;
}

export function loadLimit(limits = startupLimits(), memory: UsedMemory = usedMemory()): LoadLimit {
  const capacity = memberPlan(limits).state;
  const isAbove = (part: number): boolean => {
    const { heapBytes, totalBytes } = memory.used();
    return heapBytes > part * limits.heapBytes || totalBytes > part * limits.totalBytes;
  };
  return {
    isExceeded(loaded) {
      if (memoryShare(capacity, loaded) < MEASURED_SHARE || !isAbove(FULL)) return false;
      memory.collect();
      // A lower threshold, so that a collection does not follow each slice.
      return isAbove(FULL - 0.02);
    },
    collect: () => memory.collect(),
    describe: (needed) => describe(needed, limits),
  };
}

function describe(needed: Footprint, limits: MemoryCapacity): string {
  const steps: string[] = [];
  const totalMib = neededMib(needed, 'totalBytes');
  const heapMib = neededMib(needed, 'heapBytes');
  const [limitMib, heapLimitMib] = [limits.totalBytes / MIB, limits.heapBytes / MIB].map(
    Math.round,
  );
  if (totalMib * MIB > limits.totalBytes) steps.push(`raise its memory limit to ${totalMib} MiB`);
  if (heapMib * MIB > limits.heapBytes)
    steps.push(`set NODE_OPTIONS=--max-old-space-size=${heapMib}`);
  if (steps.length === 0) steps.push(`raise its memory limit to ${2 * (limitMib as number)} MiB`);
  return (
    `not enough memory for the keys, history and leases (the limit is ${limitMib} MiB, with a heap of ` +
    `${heapLimitMib} MiB); to start this member, ${steps.join(' and ')}, and then compact or delete data`
  );
}

/** Returns the lowest value of one limit with which a state of this size causes no warning. */
function neededMib(needed: Footprint, limit: keyof MemoryCapacity): number {
  for (let bytes = 2 * STEP_BYTES; ; bytes += STEP_BYTES) {
    const capacity = memberPlan({ totalBytes: 2 ** 50, heapBytes: 2 ** 50, [limit]: bytes }).state;
    if (memoryShare(capacity, needed) < MEMORY_WARNING_RATIO * STATE_SHARE_MAX) return bytes / MIB;
  }
}

function usedMemory(): UsedMemory {
  const memory = processMemory();
  return {
    used: () => ({ heapBytes: oldGenerationBytes(), totalBytes: anonymousBytes('self') }),
    collect() {
      memory.collect();
      memory.trim();
    },
  };
}

function oldGenerationBytes(): number {
  return getHeapSpaceStatistics()
    .filter(({ space_name }) => !space_name.startsWith('new_'))
    .reduce((bytes, space) => bytes + space.space_used_size, 0);
}
