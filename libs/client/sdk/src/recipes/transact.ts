/**
 * Software transactional memory (STM). An attempt buffers its writes and commits them only if no key
 * that it read has changed, which makes transactions serializable.
 *
 * Invariant: all reads of one attempt are from one revision.
 */
import { toByteString } from '@conclave/base';
import type { RequestOptions } from '../calls/request-options.js';
import { ClientError } from '../client-error.js';
import { Entry } from '../entry.js';
import { toBytes, type Key, type Value } from '../key-space.js';
import { del, get, type Operation, put, type PutOptions, setsLease } from '../operations.js';
import { REQUEST_OPTIONS, warnAboutUnknownOptions } from '../usage-warnings.js';
import { when } from '../transaction.js';
import type { RecipeClient } from './recipe-client.js';
import { pauseAfterConflict } from './retry.js';

/** The number of attempts up to which the snapshot from a failed commit is reused. */
const SNAPSHOT_REUSE_ATTEMPTS = 2;

interface Read {
  readonly key: Key;
  readonly entry: Promise<Entry | null>;
}

interface Write {
  readonly operation: Operation;
  /** Replaces `operation` if the attempt has read the key with a lease. */
  readonly ifLeased?: Operation;
  /** What a later read in the same attempt returns. */
  readonly entry: Entry | null;
}

/** The revision that an attempt reads from, and the entries that are already known at that revision. */
interface Snapshot {
  readonly revision: Promise<number>;
  readonly entries: ReadonlyMap<string, Entry | null>;
}

/**
 * The transaction that `client.transact()` passes to its function. All reads are from one revision.
 * Writes are buffered until the function returns.
 */
export class Tx {
  readonly #client: RecipeClient;
  readonly #options: RequestOptions;
  #snapshot: Snapshot | null;
  readonly #reads = new Map<string, Read>();
  readonly #writes = new Map<string, Write>();

  /** @internal */
  constructor(client: RecipeClient, options: RequestOptions, snapshot: Snapshot | null) {
    this.#client = client;
    this.#options = options;
    this.#snapshot = snapshot;
  }

  /** Returns the key's entry, or null. It sees this transaction's own writes, which have revision 0. */
  get(key: Key): Promise<Entry | null> {
    const id = toByteString(toBytes(key));
    const written = this.#writes.get(id);
    if (written !== undefined) return Promise.resolve(written.entry);
    const known = this.#reads.get(id);
    if (known !== undefined) return known.entry;
    const entry = this.#read(id, key);
    // If several reads fail, the caller awaits only the first. Avoid unhandled rejections.
    entry.catch(() => {});
    this.#reads.set(id, { key, entry });
    return entry;
  }

  /**
   * Buffers a write. A key that this transaction has read keeps its lease, unless you set `ttl`, `lease` or
   * `keepLease: false`. Any other key is detached from its lease, as by any put.
   */
  put(key: Key, value: Value, options: Omit<PutOptions, 'previous'> = {}): void {
    const name = toBytes(key);
    const row = { key: name, value: toBytes(value), createRevision: 0, modRevision: 0 };
    this.#writes.set(toByteString(name), {
      operation: put(key, value, options),
      ifLeased: put(key, value, setsLease(options) ? options : { ...options, keepLease: true }),
      entry: new Entry(name, { ...row, version: 0, lease: 0n }),
    });
  }

  /** Buffers the deletion of one key. */
  delete(key: Key): void {
    this.#writes.set(toByteString(toBytes(key)), { operation: del(key), entry: null });
  }

  /**
   * Returns null on success. After a conflict, returns the current entries for the next attempt. A
   * read-only attempt needs no commit.
   * @internal
   */
  async commit(): Promise<Snapshot | null> {
    if (this.#writes.size === 0) return null;
    const ids = [...this.#reads.keys()];
    const reads = [...this.#reads.values()];
    const entries = await Promise.all(reads.map(({ entry }) => entry));
    const leased = new Set(ids.filter((_, i) => entries[i]?.lease));
    const { succeeded, revision, results } = await this.#client.kv.txn(
      {
        if: reads.map(({ key }, i) => when(key).revision.is(entries[i]?.revision ?? 0)),
        do: [...this.#writes].map(([id, { operation, ifLeased = operation }]) =>
          leased.has(id) ? ifLeased : operation,
        ),
        else: reads.map(({ key }) => get(key)),
      },
      this.#options,
    );
    if (succeeded) return null;
    const found = ids.map((id, i) => [id, results[i] ?? null] as const);
    return { revision: Promise.resolve(revision), entries: new Map(found) };
  }

  async #read(id: string, key: Key): Promise<Entry | null> {
    const { kv } = this.#client;
    if (this.#snapshot === null) {
      const first = kv.list(key, { ...this.#options, limit: 1 });
      const revision = first.then((response) => response.revision);
      revision.catch(() => {});
      this.#snapshot = { revision, entries: new Map() };
      return (await first).entries[0] ?? null;
    }
    const { entries, revision } = this.#snapshot;
    const known = entries.get(id);
    if (known !== undefined) return known;
    return kv.get(key, { ...this.#options, revision: await revision });
  }
}

export async function transact<R>(
  client: RecipeClient,
  work: (tx: Tx) => R | Promise<R>,
  options: RequestOptions = {},
): Promise<R> {
  warnAboutUnknownOptions(client.space.logger, 'transact()', options, REQUEST_OPTIONS);
  let snapshot: Snapshot | null = null;
  for (let conflicts = 1; ; conflicts++) {
    const tx = new Tx(client, options, snapshot);
    try {
      const result = await work(tx);
      snapshot = await tx.commit();
      if (snapshot === null) return result;
    } catch (error) {
      // The attempt's revision was compacted while it ran, so start again.
      if (!(error instanceof ClientError && error.code === 'compacted')) throw error;
      snapshot = null;
    }
    await pauseAfterConflict(conflicts, options.signal);
    // After a longer backoff, the snapshot is probably stale.
    if (conflicts >= SNAPSHOT_REUSE_ATTEMPTS) snapshot = null;
  }
}
