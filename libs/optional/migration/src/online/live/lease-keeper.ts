/**
 * Keeps all leases of a cluster alive during a migration.
 *
 * The client library's `Lease` does not fit here. It makes one call per renewal and gives up after
 * one TTL, whereas a cluster may have very many leases, and they must outlast any outage. So all
 * renewals share one stream, which is reopened indefinitely.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from '@conclave/wire';
import type { BidirectionalStream, RemoteCluster } from '../remote-cluster.js';

const PERIOD_MS = 250;

interface KeptLease {
  /** In seconds. */
  readonly ttl: number;
  /** The time of the next renewal. */
  dueMs: number;
  /** The cluster has responded to a renewal. */
  isRenewed: boolean;
}

export class LeaseKeeper {
  readonly #cluster: RemoteCluster;
  readonly #leases = new Map<bigint, KeptLease>();
  #isClosed = false;
  #stream: BidirectionalStream | null = null;

  constructor(cluster: RemoteCluster) {
    this.#cluster = cluster;
    void this.#run();
  }

  get ttls(): ReadonlyMap<bigint, number> {
    return new Map([...this.#leases].map(([id, { ttl }]) => [id, ttl]));
  }

  get hasRenewedAll(): boolean {
    return [...this.#leases.values()].every(({ isRenewed }) => isRenewed);
  }

  /** Updates the set of leases to those that currently exist in the cluster. */
  async follow(): Promise<void> {
    const present = await this.#cluster.leases();
    for (const id of this.#leases.keys()) if (!present.has(id)) this.#leases.delete(id);
    const added = [...present].filter((id) => !this.#leases.has(id));
    for (const [id, ttl] of await this.#cluster.ttlsOf(added)) this.keep(id, ttl);
  }

  has(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** `ttl` is the granted TTL in seconds. */
  keep(id: bigint, ttl: number): void {
    this.#leases.set(id, { ttl, dueMs: 0, isRenewed: false });
  }

  forget(id: bigint): void {
    this.#leases.delete(id);
  }

  close(): void {
    this.#isClosed = true;
    this.#stream?.cancel();
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      // A lease that expires during an outage is detected when the clusters are compared.
      await this.#renew().catch(() => undefined);
      await pause(PERIOD_MS);
    }
  }

  async #renew(): Promise<void> {
    const url = await this.#cluster.nextEndpoint();
    if (this.#isClosed) return;
    const stream = await this.#cluster.endpoints.openStream(url, LeaseService.leaseKeepAlive.path);
    this.#stream = stream;
    let hasEnded = false;
    const responses = (async () => {
      for await (const message of stream) {
        const lease = this.#leases.get(LeaseKeepAliveResponse.decode(message).ID);
        if (lease !== undefined) lease.isRenewed = true;
      }
    })().catch(() => void (hasEnded = true));
    while (!this.#isClosed && !hasEnded) {
      const nowMs = performance.now();
      for (const [ID, lease] of this.#leases) {
        if (lease.dueMs > nowMs) continue;
        lease.dueMs = nowMs + Math.max(PERIOD_MS, (lease.ttl * 1_000) / 3);
        await stream.send(LeaseKeepAliveRequest.encode({ ID }));
      }
      await pause(PERIOD_MS);
    }
    stream.cancel();
    await responses;
    for (const lease of this.#leases.values()) lease.dueMs = 0;
  }
}
