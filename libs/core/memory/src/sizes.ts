/**
 * Divides a memory limit among the caches and queues of a member or a gateway. Each size is an
 * upper bound that fills on demand.
 *
 * The shares add up to about half of the limit. The rest is for the key index and connections,
 * which grow with the data and the load.
 */

const MIB = 2 ** 20;
/** Node.js, the program and garbage that has not been collected yet. */
const RUNTIME_BYTES = 128 * MIB;
/** Without a limit, other processes share the machine, so at most this much is divided. */
const SHARED_MACHINE_BYTES_MAX = 1_536 * MIB;
/** With less than this to divide, a member has no memory to spare. */
const SPARE_RESERVE_BYTES = 768 * MIB;

export interface HeapBudget {
  /** Both semi-spaces of V8's young generation. With plenty of memory, a very large request can exceed it. */
  readonly youngGenerationBytes: number;
  /** How far the old generation may grow between two full collections, or 30% of the heap if that is more. */
  readonly oldGenerationGrowthBytes: number;
}

export interface MemberBudget extends HeapBudget {
  /** Records and responses that the store caches. */
  readonly storeCacheBytes: number;
  /** Memory for the key index. Lists cache their values in the part that the index leaves. */
  readonly spareBytes: number;
  /** RocksDB's memtables. */
  readonly engineBytes: number;
  /** Applied entries that Raft caches for lagging followers. */
  readonly raftCacheBytes: number;
  /** Writes that were accepted but are not applied yet. */
  readonly pendingProposalBytes: number;
  /** Writes that were applied but are not in RocksDB yet. */
  readonly unwrittenStateBytes: number;
  /** Large responses that clients have not read yet. */
  readonly responseBytes: number;
}

export interface GatewayBudget extends HeapBudget {
  /** Cached responses. Their hash table takes up to 7% more. */
  readonly readCacheBytes: number;
  readonly permissionCacheBytes: number;
  /** Events of shared watches that are retained for slow clients. */
  readonly sharedWatchBytes: number;
  /** Large responses that clients have not read yet. */
  readonly responseBytes: number;
}

export function memberBudget(limit: MemoryLimit): MemberBudget {
  return {
    storeCacheBytes: share(limit, 1 / 8, 8, 512),
    spareBytes: share(limit, 1 / 3, 0, 2_048, SPARE_RESERVE_BYTES),
    engineBytes: share(limit, 1 / 16, 16, 96),
    raftCacheBytes: share(limit, 1 / 96, 2, 32),
    pendingProposalBytes: share(limit, 1 / 6, 16, 256),
    unwrittenStateBytes: share(limit, 1 / 24, 4, 64),
    responseBytes: share(limit, 1 / 16, 16, 256),
    ...heapBudget(limit),
  };
}

export function gatewayBudget(limit: MemoryLimit): GatewayBudget {
  return {
    readCacheBytes: share(limit, 1 / 4, 8, 64),
    permissionCacheBytes: share(limit, 1 / 16, 2, 16),
    sharedWatchBytes: share(limit, 1 / 8, 8, 32),
    responseBytes: share(limit, 1 / 12, 32, 256),
    ...heapBudget(limit),
  };
}

function heapBudget(limit: MemoryLimit): HeapBudget {
  return {
    // V8 doubles the young generation, so other sizes cannot be reached.
    youngGenerationBytes: 2 ** Math.floor(Math.log2(share(limit, 1 / 8, 8, 32))),
    oldGenerationGrowthBytes: share(limit, 1 / 24, 16, 256),
  };
}

/** Returns a fraction of the divisible memory in bytes, rounded down to whole MiB. */
function share(
  limit: MemoryLimit,
  fraction: number,
  mibMin: number,
  mibMax: number,
  reserveBytes = 0,
): number {
  const divisible =
    limit.source === 'machine'
      ? Math.min(
          (limit.bytes * (limit.fraction ?? 1)) / 2 - RUNTIME_BYTES,
          SHARED_MACHINE_BYTES_MAX,
        )
      : limit.bytes - RUNTIME_BYTES;
  return (
    Math.min(mibMax, Math.max(mibMin, Math.floor(((divisible - reserveBytes) * fraction) / MIB))) *
    MIB
  );
}

export interface MemoryLimit {
  readonly bytes: number;
  readonly source: 'flag' | 'cgroup' | 'machine';
  /**
   * This server's part of a machine that runs several. It scales the caches and queues, but no limit on
   * requests.
   */
  readonly fraction?: number;
}
