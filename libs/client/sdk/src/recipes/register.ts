/**
 * Service registration: a key on a lease that is written again whenever the store lacks it, unless
 * this client has deleted it.
 *
 * Invariant: only `register()` and `update()` replace a later write of another client. Two instances with
 * one key therefore cannot overwrite each other in a loop.
 */
import { offAbort, onAbort } from '../calls/abort.js';
import { backoffMs } from '../calls/backoff.js';
import { KeyWrites } from '../calls/own-writes.js';
import { ClientError } from '../client-error.js';
import { asyncDispose } from '../disposal.js';
import type { Entry } from '../entry.js';
import type { Value } from '../key-space.js';
import type { Lease } from '../lease/lease.js';
import { put } from '../operations.js';
import { when } from '../transaction.js';
import { warnAboutUnknownOptions } from '../usage-warnings.js';
import { type Codec, checkCodec, encodeValue } from './codec.js';
import { waitForChange } from './key-change.js';
import { revokeQuietly } from './lease-pool.js';
import { TTL_DEFAULT } from './lock.js';
import { LinkedAbortController, pause } from './pause.js';
import type { RecipeClient } from './recipe-client.js';
import { retryTransient } from './retry.js';

/** Options for `client.register()`. */
export interface RegisterOptions {
  /** Seconds after which the key is deleted if this process stops renewing it. Default: 15. */
  readonly ttl?: number;
  /** Cancels a pending `register()`, or deletes the key as `unregister()` does. */
  readonly signal?: AbortSignal;
  /**
   * Time limit for the first write of the key, in milliseconds. Default: the client's `timeoutMs`, but at
   * least 5,000.
   */
  readonly timeoutMs?: number;
  /**
   * Called each time an attempt to restore the key fails, and with code `taken` when another client has
   * overwritten the key. The client keeps retrying, and restores the key once the other one is deleted.
   */
  readonly onError?: (error: unknown) => void;
}

/** Options for `client.register()` with a codec. */
export interface TypedRegisterOptions<T> extends RegisterOptions {
  /** Encodes the initial value and each value passed to `update()`. */
  readonly codec: Pick<Codec<unknown, T>, 'encode'>;
}

const REGISTER_OPTIONS = ['ttl', 'codec', 'signal', 'timeoutMs', 'onError'];
/** Spreads out the clients that register again after the same outage. */
const MAX_JITTER_MS = 1_000;
/** Limits the rate of reads and writes if another client keeps changing the key. */
const CHECK_PAUSE_MS = 100;

/** An acknowledged write of the key. */
interface Written {
  readonly value: Value;
  readonly lease: bigint;
  readonly revision: number;
}

/**
 * A key that exists while this process is running. The client writes it again if another client deletes
 * it, if its lease is lost, or if a recovery of the cluster loses its latest value.
 */
export class Registration<T = Value> {
  /** The registered key. */
  readonly name: string;
  readonly #client: RecipeClient;
  readonly #options: Partial<TypedRegisterOptions<T>>;
  readonly #end = new AbortController();
  readonly #abortListener = { aborted: () => void this.unregister() };
  readonly #ownWrites: KeyWrites;
  #value: Value = '';
  /** Calls of `update` are numbered, because an asynchronous codec may finish them out of order. */
  #lastUpdateStarted = 0;
  #lastUpdateEncoded = 0;
  #lease: Lease | null = null;
  #written: Written = { value: '', lease: 0n, revision: 0 };
  #updatesInFlight = 0;
  #isTaken = false;

  /** @internal */
  constructor(client: RecipeClient, name: string, options: Partial<TypedRegisterOptions<T>>) {
    warnAboutUnknownOptions(client.space.logger, 'register()', options, REGISTER_OPTIONS);
    if (options.codec !== undefined) checkCodec(options.codec, 'encode');
    this.#client = client;
    this.#options = options;
    this.#ownWrites = new KeyWrites(client.space.toStoredKey(name));
    this.name = name;
  }

  /** Changes the value. If the key is currently missing, it is restored with the new value. */
  async update(value: T): Promise<void> {
    const { codec } = this.#options;
    const sequence = ++this.#lastUpdateStarted;
    const encoded =
      codec === undefined ? (value as Value) : await encodeValue(codec, this.name, value);
    if (sequence < this.#lastUpdateEncoded) return;
    this.#lastUpdateEncoded = sequence;
    this.#value = encoded;
    const lease = this.#lease;
    if (lease === null || lease.signal.aborted) return;
    this.#updatesInFlight++;
    try {
      const { revision } = await this.#client.kv.put(this.name, encoded, { lease });
      if (revision > this.#written.revision) {
        this.#written = { value: encoded, lease: lease.id, revision };
      }
    } catch (error) {
      // The lease has expired, and the key is restored on a new one.
      if (!hasCode(error, 'not-found')) throw error;
    } finally {
      this.#updatesInFlight--;
    }
  }

  /**
   * Deletes the key, unless it was overwritten without its lease. Never rejects: if the cluster is
   * unreachable, the key expires after its TTL.
   */
  async unregister(): Promise<void> {
    const { signal } = this.#options;
    if (signal !== undefined) offAbort(signal, this.#abortListener);
    this.#end.abort();
    this.#client.caller.ownWrites.keys.delete(this.#ownWrites);
    if (this.#lease !== null) await revokeQuietly(this.#lease);
  }

  /** Unregisters at the end of an `await using` block. */
  async [asyncDispose](): Promise<void> {
    await this.unregister();
  }

  /** @internal Resolves when the key has been written for the first time. */
  async start(value: T): Promise<this> {
    const { signal } = this.#options;
    await this.update(value);
    const action = `register "${this.name}"`;
    await retryTransient(this.#client, action, this.#options, async (attempt) => {
      const lease = await this.#takeLease(attempt.signal);
      await this.#put(lease, attempt.signal).catch((error: unknown) => {
        void revokeQuietly(lease);
        throw error;
      });
    });
    if (signal?.aborted === true) {
      void this.unregister();
      throw signal.reason;
    }
    if (signal !== undefined) onAbort(signal, this.#abortListener);
    this.#client.caller.ownWrites.keys.add(this.#ownWrites);
    void this.#maintain();
    return this;
  }

  async #takeLease(signal: AbortSignal): Promise<Lease> {
    const { leasePool, space } = this.#client;
    const lease = await leasePool.take(this.#options.ttl ?? TTL_DEFAULT, signal);
    if (signal.aborted) {
      void revokeQuietly(lease);
      throw signal.reason;
    }
    this.#lease = lease;
    space.owned.add(space.toStoredKey(this.name), lease);
    return lease;
  }

  async #put(lease: Lease, signal: AbortSignal): Promise<void> {
    const value = this.#value;
    const { revision } = await this.#client.kv.put(this.name, value, { lease, signal });
    this.#written = { value, lease: lease.id, revision };
  }

  async #maintain(): Promise<void> {
    const { signal } = this.#end;
    let failures = 0;
    while (!signal.aborted) {
      let lease = this.#lease as Lease;
      let either: LinkedAbortController | undefined;
      try {
        if (failures > 0) await pause(backoffMs(failures), signal);
        if (lease.signal.aborted) {
          if (hasCode(lease.signal.reason, 'closed')) return;
          if (failures === 0) await pause(Math.random() * MAX_JITTER_MS, signal);
          lease = await this.#takeLease(signal);
        }
        either = new LinkedAbortController(signal, lease.signal);
        await this.#reconcile(lease, either.signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted || hasCode(error, 'closed')) return;
        if (hasCode(error, 'not-found')) void revokeQuietly(lease);
        else if (either?.signal.aborted !== true) {
          failures++;
          this.#options.onError?.(error);
        }
      } finally {
        either?.end();
      }
    }
  }

  /** Reads the key, and either corrects it or waits until it may have changed. */
  async #reconcile(lease: Lease, signal: AbortSignal): Promise<void> {
    const { kv } = this.#client;
    const limitMs = lease.ttl * 1_000;
    const found = await kv.list(this.name, { signal, timeoutMs: Infinity }).catch((error) => {
      if (!hasCode(error, 'permission-denied')) throw error;
    });
    // A user who may only write the key can still restore it after the lease is lost.
    if (found === undefined) {
      if (this.#isOutdated(lease)) await this.#put(lease, signal);
      return pause(limitMs, signal);
    }
    // The read can show a write of this client whose response has not arrived yet.
    await Promise.all(this.#ownWrites.inFlight);
    signal.throwIfAborted();
    const [entry] = found.entries;
    const isOwnChange = this.#isOwnChange(entry, found.revision);
    if (isOwnChange ? this.#isOutdated(lease) : this.#mustReplace(entry, lease)) {
      const value = this.#value;
      const unchanged = when(this.name).revision.is(entry?.revision ?? 0);
      const change = { if: [unchanged], do: [put(this.name, value, { lease })] };
      const { succeeded, revision } = await kv.txn(change, { signal });
      if (succeeded) this.#written = { value, lease: lease.id, revision };
    } else {
      this.#setTaken(!isOwnChange && entry?.lease !== lease.id);
      // An update in flight may fail without an event.
      if (this.#updatesInFlight === 0) {
        await waitForChange(this.#client, [this.name], { after: found.revision, limitMs, signal });
      }
    }
    await pause(CHECK_PAUSE_MS, signal);
  }

  /** Reports whether the application itself has changed the key since it was last registered. */
  #isOwnChange(entry: Entry | undefined, readAt: number): boolean {
    const { latest } = this.#ownWrites;
    if (latest === null) return false;
    const { isDelete, revision } = latest;
    if (revision === null) return isDelete === (entry === undefined);
    if (revision <= this.#written.revision) return false;
    if (isDelete && entry === undefined) return true;
    // If the write came after the read, its event causes another read.
    return revision === entry?.revision || (revision > readAt && readAt >= this.#written.revision);
  }

  #mustReplace(entry: Entry | undefined, lease: Lease): boolean {
    // The key was deleted, or a recovery has lost the last write.
    if (entry === undefined || entry.revision < this.#written.revision) return true;
    const isOwn = entry.lease === lease.id || entry.lease === this.#written.lease;
    return isOwn && this.#isOutdated(lease);
  }

  /** Values are not compared with the store, because the application may write the key directly. */
  #isOutdated({ id }: Lease): boolean {
    const { lease, value } = this.#written;
    return lease !== id || (value !== this.#value && this.#updatesInFlight === 0);
  }

  #setTaken(isTaken: boolean): void {
    const isNew = isTaken && !this.#isTaken;
    this.#isTaken = isTaken;
    if (!isNew) return;
    const message = `another client has overwritten "${this.name}"; it will be registered again when that key is deleted`;
    this.#client.caller.state.log('warn', message);
    this.#options.onError?.(new ClientError('taken', message));
  }
}

function hasCode(error: unknown, code: ClientError['code']): boolean {
  return error instanceof ClientError && error.code === code;
}
