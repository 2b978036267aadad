/** Derives a server's capacity from the limits that really end its process. */
import type { MemoryCapacity } from '@conclave/base';
import type { HardLimits } from './hard-limits.js';
import {
  type MemberBudget,
  type MemoryLimit,
  gatewayBudget,
  memberBudget,
} from './memory-budget.js';

const MIB = 2 ** 20;
/** The anonymous memory of an idle member. */
const IDLE_MEMBER_BYTES = 48 * MIB;
/** For requests in progress, a backup and the allocator's free space. Measured with 32 writes of 100 kB. */
const WORKING_BYTES = 36 * MIB;
/** The part of a large limit, and of a small one, that replaces `WORKING_BYTES`. */
const WORKING_SHARE = { min: 0.04, max: 1 / 7 };
/** Above this share, V8 ends a process that spends most of its time on collections. */
const HEAP_SHARE = 0.8;
/** The program, the objects of the caches and the requests in progress. */
const OTHER_HEAP_BYTES = 25 * MIB;
/** Even a server whose limit is too low for its caches accepts a little. */
const CAPACITY_BYTES_MIN = 16 * MIB;
/** The least that a member takes, so that a request is refused only if it cannot fit. */
const STARTED_MEMBER = { heapBytes: 12 * MIB, totalBytes: 40 * MIB };

/** A `configured` limit can only raise the capacity, by making the caches smaller. */
export function memberCapacity(limits: HardLimits, configured?: MemoryLimit): MemoryCapacity {
  const { totalBytes } = limits;
  const own = memberBudget({ bytes: totalBytes, source: 'cgroup' });
  const other = configured === undefined ? own : memberBudget(configured);
  const budget = steadyBytes(other) < steadyBytes(own) ? other : own;
  const cacheBytes = steadyBytes(budget);
  const { min, max } = WORKING_SHARE;
  const workingBytes = Math.max(min * totalBytes, Math.min(WORKING_BYTES, max * totalBytes));
  const freeBytes = totalBytes - workingBytes - IDLE_MEMBER_BYTES - cacheBytes;
  return {
    heapBytes: heapCapacity(limits),
    totalBytes: Math.max(CAPACITY_BYTES_MIN, freeBytes),
    // The count of a client's objects already includes their share of the heap's growth.
    lentBytes: budget.storeCacheBytes + budget.oldGenerationGrowthBytes,
    idle: {
      heapBytes: limits.heapBytes - STARTED_MEMBER.heapBytes,
      totalBytes: totalBytes - STARTED_MEMBER.totalBytes,
      cacheBytes,
    },
  };
}

/** The parts of a member's budget that a steady load fills. */
function steadyBytes(budget: MemberBudget): number {
  return (
    budget.storeCacheBytes +
    budget.engineBytes +
    budget.raftCacheBytes +
    budget.unwrittenStateBytes +
    budget.youngGenerationBytes +
    budget.oldGenerationGrowthBytes
  );
}

/** Measured: 22 MiB when idle, and the rest for small buffers that await a collection. */
const GATEWAY_RUNTIME_BYTES = 36 * MIB;
/** Large responses leave about as much garbage as they hold. */
const RESPONSE_COPIES = 2;

/**
 * Includes the read cache and the events of shared watches. The gateway subtracts their present size, so
 * that one whose caches stay empty can hold more clients.
 */
export function gatewayCapacity(limits: HardLimits): MemoryCapacity {
  const budget = gatewayBudget({ bytes: limits.totalBytes, source: 'cgroup' });
  const { youngGenerationBytes, responseBytes, permissionCacheBytes } = budget;
  const otherBytes =
    GATEWAY_RUNTIME_BYTES +
    youngGenerationBytes +
    RESPONSE_COPIES * responseBytes +
    permissionCacheBytes;
  // In a container that is too small for all of that, a gateway must still serve some clients.
  const totalBytes = Math.max(limits.totalBytes - otherBytes, limits.totalBytes / 4);
  return { heapBytes: heapCapacity(limits), totalBytes };
}

function heapCapacity({ heapBytes }: HardLimits): number {
  return Math.max(CAPACITY_BYTES_MIN, HEAP_SHARE * heapBytes - OTHER_HEAP_BYTES);
}
