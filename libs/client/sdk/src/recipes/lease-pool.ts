/**
 * A pool of leases from released locks. Reusing one saves a grant and a revoke, so a lock costs the
 * same two writes as with etcd's `concurrency` package.
 *
 * A lease is in use by one lock at a time, and returns to the pool only if no key is attached to it and
 * no put is in flight. A recovery can bring back the key of a released lock, which would then block that
 * lock for as long as the lease is renewed. So the pool checks each reused lease for such keys once per TTL.
 */
import { decodeUtf8, hexId, timerMs } from '@conclave/base';
import type { KeySpace } from '../key-space.js';
import type { Kv } from '../kv.js';
import type { Lease } from '../lease/lease.js';
import type { Leases } from '../lease/leases.js';
import { del } from '../operations.js';
import { when } from '../transaction.js';
import { pause } from './pause.js';

/** Bounds the leases that a burst of locks leaves behind. */
const MAX_IDLE_LEASES = 16;

interface PooledLease {
  /** The requested TTL, which may differ from the granted one. */
  readonly ttl: number;
  readonly timer: ReturnType<typeof setTimeout>;
}

interface PoolClient {
  readonly kv: Kv;
  readonly leases: Leases;
  readonly space: KeySpace;
}

export class LeasePool {
  readonly #leases: Leases;
  /** The client without a namespace, because a lease can move between namespaces. */
  readonly #root: PoolClient;
  readonly #idle: Map<Lease, PooledLease>;
  readonly #reused: WeakSet<Lease>;

  /** The pool of a namespace shares the leases of its `parent`. */
  constructor(client: PoolClient, parent?: LeasePool) {
    this.#leases = client.leases;
    this.#root = parent === undefined ? client : parent.#root;
    this.#idle = parent === undefined ? new Map() : parent.#idle;
    this.#reused = parent === undefined ? new WeakSet() : parent.#reused;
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
      if (isLost) continue;
      if (!this.#reused.has(lease)) void this.#sweepWhileAlive(lease);
      return lease.moveTo(this.#leases.scope);
    }
    return this.#leases.grant({ ttl, signal });
  }

  /** Renews a lease again that the client has given up. Rejects with code `not-found` if it is gone. */
  async resume(lost: Lease, signal: AbortSignal): Promise<Lease> {
    const lease = await this.#leases.keepAlive(lost.id, { signal });
    if (this.#reused.has(lost)) void this.#sweepWhileAlive(lease);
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

  async #sweepWhileAlive(lease: Lease): Promise<void> {
    this.#reused.add(lease);
    while (!lease.signal.aborted) {
      try {
        await pause(lease.ttl * 1_000, lease.signal);
        await this.#deleteReleasedKeys(lease);
      } catch {
        // The lease has ended, or the next round tries again.
      }
    }
  }

  async #deleteReleasedKeys({ id, signal }: Lease): Promise<void> {
    const { kv, leases, space } = this.#root;
    const isReleased = (key: Uint8Array): boolean =>
      decodeUtf8(key).endsWith(`/${hexId(id)}`) && space.owned.leaseOf(key) !== id;
    const keys = (await leases.info(id, { signal }))?.keys ?? [];
    for (const key of keys.filter(isReleased)) {
      const entry = await kv.get(key, { signal });
      // A ticket that starts after this check changes the key's revision.
      if (entry === null || !isReleased(key)) continue;
      await kv.txn({ if: [when(key).revision.is(entry.revision)], do: [del(key)] }, { signal });
    }
  }
}

/** Revokes a lease. Never rejects: if the cluster is unreachable, the lease expires after its TTL. */
export async function revokeQuietly(lease: Lease): Promise<void> {
  await lease.revoke().catch(() => {});
}
