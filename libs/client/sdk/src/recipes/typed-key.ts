import type { RequestOptions } from '../calls/request-options.js';
import type { ClientError } from '../client-error.js';
import type { Entry } from '../entry.js';
import type { Key } from '../key-space.js';
import { put, type PutOptions, setsLease } from '../operations.js';
import { warnAboutUnknownOptions } from '../usage-warnings.js';
import { when } from '../transaction.js';
import type { RecipeClient } from './recipe-client.js';
import { type Codec, decodeEntry, decodeOrReport, encodeValue, logInvalidValue } from './codec.js';
import { isSameVersion, listAndWatch, STREAM_OPTIONS, type StreamOptions } from './follow.js';
import { pauseAfterConflict } from './retry.js';

/** Options for `TypedKey.values()`. */
export interface FollowOptions<Absent> extends StreamOptions {
  /** The value to yield when the key does not exist. By default, nothing is yielded then. */
  readonly absent?: Absent;
  /** Called for a value that the codec rejects, which is skipped. Default: log a warning. */
  readonly onInvalid?: (error: ClientError, entry: Entry) => void;
}

/**
 * One key whose value is converted by a codec, as returned by `client.key()`. If the codec rejects a
 * value, `get`, `put` and `update` reject with code `invalid-value`.
 */
export class TypedKey<Out, In = Out> {
  readonly name: Key;
  readonly #client: RecipeClient;
  readonly #codec: Codec<Out, In>;

  /** @internal */
  constructor(client: RecipeClient, name: Key, codec: Codec<Out, In>) {
    this.#client = client;
    this.#codec = codec;
    this.name = name;
  }

  /** Returns the decoded value, or undefined if the key does not exist. */
  async get(options?: RequestOptions): Promise<Out | undefined> {
    const entry = await this.#client.kv.get(this.name, options);
    return entry === null ? undefined : decodeEntry(this.#codec, entry);
  }

  /**
   * Writes the value and returns the revision of the write. By default, a key of this client's
   * registrations, locks and elections stays on their lease, and the call rejects with code `not-found` if
   * that lease has just expired. Any other key is detached from its lease.
   */
  async put(value: In, options: PutOptions & RequestOptions = {}): Promise<number> {
    const encoded = await encodeValue(this.#codec, this.name, value);
    const { kv, space } = this.#client;
    const lease = setsLease(options)
      ? undefined
      : space.owned.leaseOf(space.toStoredKey(this.name));
    const withLease = lease === undefined ? options : { ...options, lease };
    return (await kv.put(this.name, encoded, withLease)).revision;
  }

  /** Deletes the key. Returns true if it existed. */
  async delete(options?: RequestOptions): Promise<boolean> {
    return (await this.#client.kv.delete(this.name, options)).deleted > 0;
  }

  /**
   * Atomically replaces the value with the result of `change`, and returns the new value. If another
   * client writes the key first, `change` is called again, so it must have no side effects. After 32
   * attempts the call rejects with code `conflict`. `timeoutMs` applies to each request.
   *
   * The key keeps its lease, unless you set `ttl`, `lease` or `keepLease: false`.
   *
   *     await client.key('visits', json<number>()).update((visits = 0) => visits + 1);
   */
  async update<New extends In>(
    change: (current: Out | undefined) => New | Promise<New>,
    options: PutOptions & RequestOptions = {},
  ): Promise<New> {
    const { signal, timeoutMs, endpoint, metadata, ...putOptions } = options;
    const requestOptions = { signal, timeoutMs, endpoint, metadata };
    for (let conflicts = 1; ; conflicts++) {
      const entry = await this.#client.kv.get(this.name, requestOptions);
      const value = await change(
        entry === null ? undefined : await decodeEntry(this.#codec, entry),
      );
      const encoded = await encodeValue(this.#codec, this.name, value);
      // Servers reject `keepLease` for a key that does not exist.
      const keepLease = entry !== null && (options.keepLease ?? !setsLease(options));
      const { succeeded } = await this.#client.kv.txn(
        {
          if: [when(this.name).revision.is(entry?.revision ?? 0)],
          do: [put(this.name, encoded, { ...putOptions, keepLease })],
        },
        requestOptions,
      );
      if (succeeded) return value;
      await pauseAfterConflict(conflicts, signal);
    }
  }

  /**
   * Yields the current value, then each new one. The loop survives reconnects and restarts. If the changes
   * that it missed have been compacted, it continues with the current value.
   *
   *     for await (const config of client.key('app/config', json(schema)).values()) apply(config);
   */
  async *values<Absent = never>(
    options: FollowOptions<Absent> = {},
  ): AsyncGenerator<Out | Absent, void, undefined> {
    warnAboutUnknownOptions(this.#client.space.logger, 'values()', options, [
      'absent',
      'onInvalid',
      ...STREAM_OPTIONS,
    ]);
    const { onInvalid = logInvalidValue(this.#client.space.logger) } = options;
    let last: Entry | null | undefined;
    for await (const change of listAndWatch(this.#client, this.name, options)) {
      const [entry = null] =
        change.kind === 'snapshot'
          ? change.entries
          : change.events.map((event) => (event.type === 'put' ? event.entry : null));
      // A snapshot after a compaction may show no change.
      if (isSameVersion(last, entry)) continue;
      last = entry;
      if (entry !== null) {
        const decoded = await decodeOrReport(this.#codec, entry, onInvalid);
        if (decoded !== null) yield decoded.value;
      } else if ('absent' in options) yield options.absent as Absent;
    }
  }
}
