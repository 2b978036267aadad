/** Derives what the ledger may hand out from the limits that really end a server's process. */
import { type MemoryCapacity, UNLIMITED_MEMORY } from './footprint.js';
import { RESPONSE_COPIES } from './response-budget.js';
import { type MemberBudget, type MemoryLimit, gatewayBudget, memberBudget } from './sizes.js';

/** Each part includes the next. */
export interface MemoryPlan {
  /** The limit of the container, or else the machine's memory. */
  readonly limitBytes: number;
  /** What remains after the runtime and the queues of fixed size. */
  readonly usable: MemoryCapacity;
  /** For the state and for what clients hold open. The rest is always free for requests and responses. */
  readonly lasting: MemoryCapacity;
  /** For the replicated state, which may fill `STATE_SHARE_MAX` of it. */
  readonly state: MemoryCapacity;
}

/** How a ledger learns about its process. */
export interface MemoryHost {
  /** Returns the plan for the limits that are now in force. It may read files. */
  plan(): MemoryPlan;
  /** Measures the memory that the kernel cannot reclaim from the process. It is 0 if that is unknown. */
  usedBytes(): number;
}

/** A host that limits only what lasts, for the simulator and for tests. */
export function fixedMemory(state: MemoryCapacity = UNLIMITED_MEMORY): MemoryHost {
  const plan = { limitBytes: Infinity, usable: UNLIMITED_MEMORY, lasting: state, state };
  return { plan: () => plan, usedBytes: () => 0 };
}

/** The rest is reserved for watches, streams and connections. */
export const STATE_SHARE_MAX = 0.92;

const MIB = 2 ** 20;
/** The anonymous memory of an idle member. */
const IDLE_MEMBER_BYTES = 48 * MIB;
/** What the state and the clients of a member must leave free. */
const WORKING_BYTES = 36 * MIB;
/** The part of a large limit, and of a small one, that replaces `WORKING_BYTES`. */
const WORKING_SHARE = { min: 0.04, max: 1 / 7 };
/** The rest of the working memory is for the allocator's free space, and for the program's code. */
const COUNTED_SHARE = 1 / 3;
/** Above this share, V8 ends a process that spends most of its time on collections. */
const HEAP_SHARE = 0.8;
/** The program, the objects of the caches and the requests in progress. */
const OTHER_HEAP_BYTES = 25 * MIB;
/** Even a server whose limit is too low for its caches accepts a little. */
const CAPACITY_BYTES_MIN = 16 * MIB;
/** The heap of a server that has only started. One request may briefly fill the rest. */
const STARTED_HEAP_BYTES = 12 * MIB;

/** A `configured` limit can only raise the capacity, by making the caches smaller. */
export function memberPlan(limits: MemoryCapacity, configured?: MemoryLimit): MemoryPlan {
  const { totalBytes } = limits;
  const own = memberBudget({ bytes: totalBytes, source: 'cgroup' });
  const other = configured === undefined ? own : memberBudget(configured);
  const steadyBytes = (one: MemberBudget): number => fixedBytes(one) + one.storeCacheBytes;
  const budget = steadyBytes(other) < steadyBytes(own) ? other : own;
  const { min, max } = WORKING_SHARE;
  const workingBytes = Math.max(min * totalBytes, Math.min(WORKING_BYTES, max * totalBytes));
  const stateBytes = Math.max(
    CAPACITY_BYTES_MIN,
    totalBytes - workingBytes - IDLE_MEMBER_BYTES - steadyBytes(budget),
  );
  return planOf(limits, stateBytes, budget.storeCacheBytes, workingBytes);
}

/** The parts of a member's budget that a steady load fills, and that cannot give way. */
function fixedBytes(budget: MemberBudget): number {
  return (
    budget.engineBytes +
    budget.raftCacheBytes +
    budget.unwrittenStateBytes +
    budget.youngGenerationBytes +
    budget.oldGenerationGrowthBytes
  );
}

/** Measured: 22 MiB when idle, and the rest for small buffers that await a collection. */
const GATEWAY_RUNTIME_BYTES = 36 * MIB;

export function gatewayPlan(limits: MemoryCapacity): MemoryPlan {
  const { totalBytes } = limits;
  const budget = gatewayBudget({ bytes: totalBytes, source: 'cgroup' });
  const usableBytes = totalBytes - GATEWAY_RUNTIME_BYTES - budget.youngGenerationBytes;
  const workingBytes = RESPONSE_COPIES * budget.responseBytes + budget.permissionCacheBytes;
  // In a container that is too small for all of that, a gateway must still serve some clients.
  const lastingBytes = Math.max(usableBytes - workingBytes, totalBytes / 4);
  return planOf(limits, lastingBytes, 0, usableBytes - lastingBytes);
}

function planOf(
  limits: MemoryCapacity,
  stateBytes: number,
  clientBytes: number,
  workingBytes: number,
): MemoryPlan {
  const heapBytes = Math.max(CAPACITY_BYTES_MIN, HEAP_SHARE * limits.heapBytes - OTHER_HEAP_BYTES);
  const lastingBytes = stateBytes + clientBytes;
  return {
    limitBytes: limits.totalBytes,
    usable: {
      heapBytes: limits.heapBytes - STARTED_HEAP_BYTES,
      totalBytes: lastingBytes + COUNTED_SHARE * workingBytes,
    },
    lasting: { heapBytes, totalBytes: lastingBytes },
    state: { heapBytes, totalBytes: stateBytes },
  };
}

/**
 * Returns the measured usage above which a process is in danger. The kernel needs the rest for sockets,
 * dirty pages and the program's code, without which the process stalls before it is killed.
 */
export function backstopBytes(limitBytes: number): number {
  return limitBytes - Math.min((3 / 16) * limitBytes, 128 * MIB);
}
