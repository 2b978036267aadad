/**
 * The leases of keys with a TTL: their IDs, and their removal once no key uses them.
 *
 * An ID contains a checksum of its key (`keyLeaseId`). That distinguishes it from the lease of an etcd client,
 * which must survive without keys. If a cleanup fails or its server stops, the empty lease expires by itself.
 */
import {
  KvService,
  LeaseService,
  RangeRequest,
  type RangeResponse,
  isKeyLease,
  keyLeaseId,
  rangeOf,
  rangeOp,
} from '@conclave/wire';
import { type ApiCaller, UNCANCELABLE } from './api-caller.js';
import { ApiError, hasCode, isTemporary } from './api-error.js';
import { CLEANED_KEYS_MAX, type PlainLimits } from './plain-limits.js';

const ATTEMPTS_MAX = 4;
/** The writes of this time share one read of their previous leases, up to this many keys. */
const BATCH_MS = 20;
const BATCH_KEYS_MAX = 100;

export type KeyRange = Pick<RangeRequest, 'key' | 'rangeEnd'>;

/** All attempts of a write must send the same request, so their lease is derived from its ID. */
export function leaseIdOf(key: Uint8Array, ttl: number, writeId: string | null): bigint {
  const source = writeId ?? crypto.getRandomValues(new Uint32Array(2)).join();
  return keyLeaseId(key, `${source.toLowerCase()} ${ttl} `);
}

/** The keys of one write, and the revision before it. 0 is the current one. */
interface Replacement {
  readonly caller: ApiCaller;
  readonly keys: readonly KeyRange[];
  readonly revision: number;
}

/** Returns the leases that this API has granted for the keys of each write. It makes one read for all. */
export async function readKeyLeases(writes: readonly Replacement[]): Promise<bigint[][]> {
  const ranges = writes.flatMap(({ keys, revision }) => keys.map((one) => ({ ...one, revision })));
  const prefixes = ranges.filter(({ rangeEnd }) => rangeEnd.length > 0).length;
  const limit = prefixes && Math.ceil(CLEANED_KEYS_MAX / prefixes);
  const reads = ranges.map(({ key, rangeEnd, revision }) =>
    RangeRequest.create({
      key,
      rangeEnd,
      revision,
      limit,
      serializable: revision > 0,
      keysOnly: true,
    }),
  );
  const found = writes[0] ? await readAll(writes[0].caller, reads) : [];
  return writes.map(({ keys }) =>
    found
      .splice(0, keys.length)
      .flatMap(({ kvs }) => kvs.filter(isKeyLease).map(({ lease }) => lease)),
  );
}

/** A single range is cheaper than a transaction. */
async function readAll(caller: ApiCaller, reads: RangeRequest[]): Promise<RangeResponse[]> {
  const [only, ...others] = reads;
  if (only && others.length === 0) return [await caller.readAsServer(KvService.range, only)];
  const response = await caller.readAsServer(KvService.txn, { success: reads.map(rangeOp) });
  return reads.map((_read, i) => rangeOf(response, i));
}

type Cleanup = () => Promise<void>;
/** A lease, or a batch of writes. */
type Subject = bigint | readonly Replacement[];

export class KeyLeases {
  readonly #limits: PlainLimits;
  /** Oldest first. */
  readonly #delayed = new Map<Subject, { readonly timer: NodeJS.Timeout; start(): void }>();
  readonly #running = new Set<Promise<void>>();
  readonly #batch: Replacement[] = [];
  #batchKeys = 0;
  #batchTimer: NodeJS.Timeout | undefined;
  #backlog = 0;
  #isStopping = false;

  constructor(limits: PlainLimits) {
    this.#limits = limits;
  }

  /** The number of answered writes whose cleanup is running. They still count as open requests. */
  get backlog(): number {
    return this.#backlog;
  }

  /** Soon removes the leases that the keys had before the write at `revision`. Most keys have none. */
  releasePrevious(caller: ApiCaller, keys: readonly KeyRange[], revision: number): void {
    if (keys.length === 0) return;
    // A prefix is read alone, so that it does not share its limit with those of other writes.
    const isAlone = keys.some(({ rangeEnd }) => rangeEnd.length > 0);
    if (isAlone || this.#batchKeys + keys.length > BATCH_KEYS_MAX) this.#flush();
    this.#batch.push({ caller, keys, revision: revision - 1 });
    this.#batchKeys += keys.length;
    if (isAlone || this.#isStopping) this.#flush();
    else this.#batchTimer ??= setTimeout(() => this.#flush(), BATCH_MS).unref();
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
  retain(name: Subject): void {
    clearTimeout(this.#delayed.get(name)?.timer);
    this.#delayed.delete(name);
  }

  /** Waits for the running cleanups. Their clients may repeat the other writes elsewhere. */
  stop(graceMs: number, done: () => void): void {
    this.#isStopping = true;
    this.#flush();
    for (const name of this.#delayed.keys()) this.retain(name);
    const expired = new Promise((resolve) => setTimeout(resolve, graceMs).unref());
    void Promise.race([Promise.all(this.#running), expired]).then(done);
  }

  #flush(): void {
    clearTimeout(this.#batchTimer);
    this.#batchTimer = undefined;
    this.#batchKeys = 0;
    const writes = this.#batch.splice(0);
    if (writes.length === 0) return;
    this.#backlog += writes.length;
    void this.#run(writes, () => revokePrevious(writes)).finally(() => {
      this.#backlog -= writes.length;
    });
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

  #run(name: Subject, cleanup: Cleanup, attempt = 1): Promise<void> {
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

  #delay(name: Subject, cleanup: Cleanup): void {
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

async function revokePrevious(writes: readonly Replacement[]): Promise<void> {
  const leases = await readKeyLeases(writes).catch((error: unknown) => {
    // One revision may be compacted, or `--max-txn-ops` may be low.
    if (writes.length > 1 && error instanceof ApiError && !isTemporary(error)) return null;
    throw error;
  });
  const results = await Promise.allSettled(
    writes.map(async (write, i) => {
      if (leases === null) return revokePrevious([write]);
      for (const lease of leases[i] ?? []) await revokeIfEmpty(write.caller, lease);
    }),
  );
  // One client's lack of permission must not hide a failure that a repetition would repair.
  const errors = results.flatMap((one) => (one.status === 'rejected' ? [one.reason as Error] : []));
  const error = errors.find((one) => !(one instanceof ApiError) || isTemporary(one));
  if (error !== undefined) throw error;
}

/** An etcd client may have attached other keys. */
async function revokeIfEmpty(caller: ApiCaller, ID: bigint): Promise<void> {
  const { TTL, keys } = await caller.readAsServer(LeaseService.leaseTimeToLive, { ID, keys: true });
  if (TTL >= 0 && keys.length === 0)
    await caller.call(LeaseService.leaseRevoke, { ID }, UNCANCELABLE);
}
