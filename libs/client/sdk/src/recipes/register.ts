/** Service registration: a key on a lease that is created again whenever the lease is lost. */
import { offAbort, onAbort } from '../calls/abort.js';
import { backoffMs } from '../calls/backoff.js';
import { ClientError } from '../client-error.js';
import { asyncDispose } from '../disposal.js';
import type { Value } from '../key-space.js';
import type { Lease } from '../lease/lease.js';
import { warnAboutUnknownOptions } from '../usage-warnings.js';
import { type Codec, checkCodec, encodeValue } from './codec.js';
import { TTL_DEFAULT } from './lock.js';
import { LinkedAbortController, pause } from './pause.js';
import { type RecipeClient, revokeQuietly } from './recipe-client.js';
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
  /** Called each time an attempt to restore the key fails. The client keeps retrying. */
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

/**
 * A key that exists while this process is running. If its lease is lost, for example in a long outage,
 * the client creates the key again.
 */
export class Registration<T = Value> {
  /** The registered key. */
  readonly name: string;
  readonly #client: RecipeClient;
  readonly #options: Partial<TypedRegisterOptions<T>>;
  readonly #end = new AbortController();
  readonly #abortListener = { aborted: () => void this.unregister() };
  #value: Value = '';
  /** Calls of `update` are numbered, because an asynchronous codec may finish them out of order. */
  #lastUpdateStarted = 0;
  #lastUpdateEncoded = 0;
  #lease: Lease | null = null;

  /** @internal */
  constructor(client: RecipeClient, name: string, options: Partial<TypedRegisterOptions<T>>) {
    warnAboutUnknownOptions(client.space.logger, 'register()', options, REGISTER_OPTIONS);
    if (options.codec !== undefined) checkCodec(options.codec, 'encode');
    this.#client = client;
    this.#options = options;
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
    try {
      await this.#client.kv.put(this.name, encoded, { lease });
    } catch (error) {
      // The lease has expired. Its next renewal detects that, and the key is then restored.
      if (!(error instanceof ClientError && error.code === 'not-found')) throw error;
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
    await retryTransient(this.#client, action, this.#options, (attempt) =>
      this.#put(attempt.signal),
    );
    if (signal?.aborted === true) {
      void this.unregister();
      throw signal.reason;
    }
    if (signal !== undefined) onAbort(signal, this.#abortListener);
    void this.#restoreWhenLost();
    return this;
  }

  async #put(signal: AbortSignal): Promise<void> {
    const lease = await this.#client.leasePool.take(this.#options.ttl ?? TTL_DEFAULT, signal);
    try {
      // Repeat the put if `update` changed the value while it was in flight.
      let written: Value;
      do {
        written = this.#value;
        await this.#client.kv.put(this.name, written, { lease, signal });
      } while (written !== this.#value);
      signal.throwIfAborted();
    } catch (error) {
      void revokeQuietly(lease);
      throw error;
    }
    this.#lease = lease;
    const { space } = this.#client;
    space.owned.add(space.toStoredKey(this.name), lease);
  }

  /** Resolves when the lease is lost or the key is unregistered. */
  async #lost(): Promise<void> {
    const either = new LinkedAbortController(this.#lease?.signal, this.#end.signal).signal;
    if (either.aborted) return;
    await new Promise((resolve) => either.addEventListener('abort', resolve, { once: true }));
  }

  async #restoreWhenLost(): Promise<void> {
    const { signal } = this.#end;
    let failures = 0;
    while (!signal.aborted) {
      try {
        await this.#lost();
        await pause(failures === 0 ? Math.random() * MAX_JITTER_MS : backoffMs(failures), signal);
        await this.#put(signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted || (error instanceof ClientError && error.code === 'closed')) return;
        failures++;
        this.#options.onError?.(error);
      }
    }
  }
}
