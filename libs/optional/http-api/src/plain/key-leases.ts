/**
 * The leases of keys with a TTL: their IDs, and their removal once no key uses them.
 *
 * An ID contains a checksum of its key. That distinguishes it from the lease of an etcd client, which
 * must survive without keys. If a cleanup fails or its server stops, the empty lease expires by itself.
 */
import { createHash } from 'node:crypto';
import { type KeyValue, KvService, LeaseService } from '@conclave/wire';
import { type ApiCaller, UNCANCELABLE } from './api-caller.js';
import { ApiError, hasCode, isTemporary } from './api-error.js';
import type { PlainLimits } from './plain-limits.js';

const ATTEMPTS_MAX = 4;

function hashOf(text: string, key: Uint8Array): bigint {
  const digest = createHash('sha256').update(text).update(key).digest();
  return BigInt.asUintN(63, digest.readBigUInt64BE()) || 1n;
}

/** Replaces the lower 32 bits of an ID. */
function withChecksum(id: bigint, key: Uint8Array): bigint {
  return ((id >> 32n) << 32n) | BigInt.asUintN(32, hashOf(`${id >> 32n} `, key));
}

/** All attempts of a write must send the same request, so their lease is derived from its ID. */
export function leaseIdOf(key: Uint8Array, ttl: number, writeId: string | null): bigint {
  const source = writeId ?? crypto.getRandomValues(new Uint32Array(2)).join();
  return withChecksum(hashOf(`${source.toLowerCase()} ${ttl} `, key), key);
}

/** Reports whether this API has granted the key's lease for it. */
export function isKeyLease({ key, lease }: Pick<KeyValue, 'key' | 'lease'>): boolean {
  return lease !== 0n && lease === withChecksum(lease, key);
}

/** Returns the lease of a key if this API has granted it. Revision 0 is the current one. */
export async function readKeyLease(
  caller: ApiCaller,
  key: Uint8Array,
  revision = 0,
): Promise<bigint | null> {
  const range = { key, revision, serializable: revision > 0, keysOnly: true };
  const lease = (await caller.readAsServer(KvService.range, range)).kvs[0]?.lease ?? 0n;
  return isKeyLease({ key, lease }) ? lease : null;
}

type Cleanup = () => Promise<void>;

export class KeyLeases {
  readonly #limits: PlainLimits;
  /** By lease or revision, oldest first. */
  readonly #delayed = new Map<bigint | number, { readonly timer: NodeJS.Timeout; start(): void }>();
  readonly #running = new Set<Promise<void>>();

  constructor(limits: PlainLimits) {
    this.#limits = limits;
  }

  /** Removes the lease that `key` had before the write at `revision`. */
  releasePrevious(caller: ApiCaller, key: Uint8Array, revision: number): Promise<void> {
    return this.#run(revision, async () => {
      const lease = await readKeyLease(caller, key, revision - 1);
      if (lease !== null) await revokeIfEmpty(caller, lease);
    });
  }

  /** Removes the lease of a write, unless some attempt has attached the key. */
  release(caller: ApiCaller, ID: bigint, writeId: string | null): Promise<void> {
    return this.#run(ID, () => this.#revokeUnused(caller, ID, writeId));
  }

  /** Like `release`, for a write that may still be applied or repeated. */
  releaseLater(caller: ApiCaller, ID: bigint, writeId: string | null): void {
    this.#delay(ID, () => this.release(caller, ID, writeId));
  }

  /** Cancels a delayed cleanup. */
  retain(name: bigint | number): void {
    clearTimeout(this.#delayed.get(name)?.timer);
    this.#delayed.delete(name);
  }

  /** Waits for the running cleanups. Their clients may repeat the other writes elsewhere. */
  stop(graceMs: number, done: () => void): void {
    for (const name of this.#delayed.keys()) this.retain(name);
    const expired = new Promise((resolve) => setTimeout(resolve, graceMs).unref());
    void Promise.race([Promise.all(this.#running), expired]).then(done);
  }

  /**
   * Another server may be running an attempt of the same write. The revocation therefore has the ID of
   * the write, so that the cluster applies only one of them.
   */
  async #revokeUnused(caller: ApiCaller, ID: bigint, writeId: string | null): Promise<void> {
    if (writeId === null) return revokeIfEmpty(caller, ID);
    try {
      await caller.call(LeaseService.leaseRevoke, { ID }, { ...UNCANCELABLE, writeId });
    } catch (error) {
      if (!hasCode(error, 'write-id-rejected') && !hasCode(error, 'not-supported')) throw error;
      const aheadMs =
        Number.parseInt(writeId.replace('-', ''), 16) - (error.writeIdTime ?? Infinity);
      const isValidSoon = aheadMs > 0 && aheadMs < this.#limits.cleanupDelayMs;
      if (isValidSoon) throw new ApiError('unavailable', 'the write may still be applied');
    }
    // The result of the write is final now. Even a success may be that of an earlier revocation.
    await revokeIfEmpty(caller, ID);
  }

  #run(name: bigint | number, cleanup: Cleanup, attempt = 1): Promise<void> {
    const running = cleanup()
      .catch((error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
        if (!isTemporary(error) || attempt === ATTEMPTS_MAX) return;
        this.#delay(name, () => this.#run(name, cleanup, attempt + 1));
      })
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
    return running;
  }

  #delay(name: bigint | number, cleanup: Cleanup): void {
    const { cleanupDelayMs, cleanupsMax } = this.#limits;
    const start = (): void => {
      this.retain(name);
      if (this.#running.size < this.#limits.requestsMax) void cleanup();
    };
    this.retain(name);
    this.#delayed.set(name, { timer: setTimeout(start, cleanupDelayMs).unref(), start });
    const [oldest] = this.#delayed.values();
    if (this.#delayed.size > cleanupsMax) oldest?.start();
  }
}

/** An etcd client may have attached other keys. */
async function revokeIfEmpty(caller: ApiCaller, ID: bigint): Promise<void> {
  const { TTL, keys } = await caller.readAsServer(LeaseService.leaseTimeToLive, { ID, keys: true });
  if (TTL >= 0 && keys.length === 0)
    await caller.call(LeaseService.leaseRevoke, { ID }, UNCANCELABLE);
}
