import { timerMs } from '@conclave/base';
import type { Caller } from '../calls/caller.js';
import type { Key, KeyRange, KeySpace } from '../key-space.js';
import type { Kv } from '../kv.js';
import type { Lease } from '../lease/lease.js';
import type { Leases } from '../lease/leases.js';
import type { Watch, WatchOptions } from '../watch/watch.js';

/** The parts of a client that recipes use. A namespace has them too, so recipes work under a prefix. */
export interface RecipeClient {
  readonly kv: Kv;
  watch(range: Key | KeyRange, options?: WatchOptions): Watch;
  /** @internal */
  readonly leasePool: LeasePool;
  /** @internal */
  readonly space: KeySpace;
  /** @internal */
  readonly caller: Pick<Caller, 'settings' | 'lastFailure' | 'state'>;
}

// A pool of leases from released locks. Reusing one saves a grant and a revoke, so a lock costs the
// same two writes as with etcd's `concurrency` package.
//
// A lease is in use by one lock at a time, and returns to the pool only if no key is attached to it and
// no put is in flight.

/** Bounds the leases that a burst of locks leaves behind. */
const MAX_IDLE_LEASES = 16;

interface PooledLease {
  /** The requested TTL, which may differ from the granted one. */
  readonly ttl: number;
  readonly timer: ReturnType<typeof setTimeout>;
}

export class LeasePool {
  readonly #leases: Leases;
  readonly #idle: Map<Lease, PooledLease>;
  /** The IDs of the leases that this pool granted and that are still being renewed. */
  readonly granted: Set<bigint>;

  /** The pool of a namespace shares the leases of its `parent`. */
  constructor(leases: Leases, parent?: LeasePool) {
    this.#leases = leases;
    this.#idle = parent === undefined ? new Map() : parent.#idle;
    this.granted = parent?.granted ?? new Set();
  }

  /** The number of unused leases that are still being renewed. */
  get idleCount(): number {
    return [...this.#idle.keys()].filter(({ signal }) => !signal.aborted).length;
  }

  /** Returns a lease without keys. `ttl` is in seconds. */
  async take(ttl: number, signal: AbortSignal): Promise<Lease> {
    for (const [lease, pooled] of this.#idle) {
      const isLost = lease.signal.aborted;
      if (!isLost && pooled.ttl !== ttl) continue;
      clearTimeout(pooled.timer);
      this.#idle.delete(lease);
      if (!isLost) return lease.moveTo(this.#leases.scope);
    }
    const lease = await this.#leases.grant({ ttl, signal });
    if (!lease.signal.aborted) this.granted.add(lease.id);
    lease.signal.addEventListener('abort', () => this.granted.delete(lease.id));
    return lease;
  }

  /** Keeps a lease without keys for one more TTL. */
  release(lease: Lease, ttl: number): void {
    if (lease.signal.aborted) return;
    if (this.#idle.size >= MAX_IDLE_LEASES) {
      void revokeQuietly(lease);
      return;
    }
    const end = (): void => {
      this.#idle.delete(lease);
      void revokeQuietly(lease);
    };
    const timer = setTimeout(end, timerMs(ttl * 1_000));
    (timer as { unref?: () => void }).unref?.();
    this.#idle.set(lease, { ttl, timer });
  }
}

/** Revokes a lease. Never rejects: if the cluster is unreachable, the lease expires after its TTL. */
export async function revokeQuietly(lease: Lease): Promise<void> {
  await lease.revoke().catch(() => {});
}
