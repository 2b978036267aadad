/** The methods of `Client` that combine keys, watches and leases into higher-level patterns. */
import type { RequestOptions } from '../calls/request-options.js';
import type { Entry } from '../entry.js';
import type { Key, KeyRange, KeySpace, Value } from '../key-space.js';
import type { Kv } from '../kv.js';
import type { Watch, WatchOptions } from '../watch/watch.js';
import { type Codec, checkCodec, text } from './codec.js';
import { Election, type ElectionOptions } from './election.js';
import { type StreamOptions, type TypedFollowOptions, follow } from './follow.js';
import { type Lock, type LockOptions, acquire, withLock } from './lock.js';
import type { LeasePool } from './lease-pool.js';
import type { RecipeClient } from './recipe-client.js';
import { type RegisterOptions, Registration, type TypedRegisterOptions } from './register.js';
import { type Tx, transact } from './transact.js';
import { TypedKey } from './typed-key.js';

export abstract class Recipes implements RecipeClient {
  abstract readonly kv: Kv;
  /** @internal */
  abstract readonly leasePool: LeasePool;
  /** @internal */
  abstract readonly caller: RecipeClient['caller'];
  /** @internal */
  abstract readonly space: KeySpace;
  abstract watch(range: Key | KeyRange, options?: WatchOptions): Watch;

  /** Returns a handle for one key whose value is UTF-8 text. */
  key(name: Key): TypedKey<string, string>;
  /** Returns a handle for one key whose value a codec converts: `client.key('config', json(schema))`. */
  key<Out, In = Out>(name: Key, codec: Codec<Out, In>): TypedKey<Out, In>;
  key(name: Key, codec: Codec<unknown, never> = text): TypedKey<unknown, never> {
    checkCodec(codec, 'decode');
    return new TypedKey(this, name, codec);
  }

  /**
   * Yields a map from key to decoded value, and a new map after each change.
   *
   *     for await (const services of client.follow(prefix('service/'), { codec: json(schema) })) { … }
   */
  follow<T>(
    range: Key | KeyRange,
    options: TypedFollowOptions<T>,
  ): AsyncGenerator<ReadonlyMap<string, T>, void, undefined>;
  /**
   * Yields a map of all entries in a range, in creation order, and a new map after each change. A slow
   * consumer skips intermediate states, and a map never changes. The loop survives reconnects and
   * compaction. If a key is not valid UTF-8, its map key has the code unit 0xDC00 + byte for each byte
   * above 0x7F.
   *
   *     for await (const entries of client.follow(prefix('service/'))) console.log([...entries.keys()]);
   */
  follow(
    range: Key | KeyRange,
    options?: StreamOptions,
  ): AsyncGenerator<ReadonlyMap<string, Entry>, void, undefined>;
  follow(
    range: Key | KeyRange,
    options: Partial<TypedFollowOptions<unknown>> = {},
  ): AsyncGenerator<ReadonlyMap<string, unknown>, void, undefined> {
    return follow(this, range, options);
  }

  /**
   * Acquires a lock, runs `work`, releases the lock even if `work` throws, and returns its result. See
   * `Lock` for how to stay safe if the lock is lost.
   *
   *     await client.lock('jobs/nightly', async ({ token, signal }) => { … });
   */
  lock<R>(name: string, work: (lock: Lock) => R | Promise<R>): Promise<R>;
  lock<R>(name: string, options: LockOptions, work: (lock: Lock) => R | Promise<R>): Promise<R>;
  lock<R>(
    name: string,
    ...rest: [(lock: Lock) => R | Promise<R>] | [LockOptions, (lock: Lock) => R | Promise<R>]
  ): Promise<R> {
    const [options, work] = rest.length === 1 ? [{}, rest[0]] : rest;
    return withLock(this, name, options, work);
  }

  /** Acquires a lock and returns it. The caller must `release()` it. */
  acquire(name: string, options?: LockOptions): Promise<Lock> {
    return acquire(this, name, options);
  }

  /** Returns a handle for a leader election. It sends no request. */
  election(name: string, options?: ElectionOptions): Election {
    return new Election(this, name, options);
  }

  /**
   * Registers a key whose value a codec encodes.
   *
   *     await client.register('service/api/1', { host, port }, { codec: json(schema) });
   */
  register<T>(name: string, value: T, options: TypedRegisterOptions<T>): Promise<Registration<T>>;
  /**
   * Creates a key that exists while this process is running, and restores it after an outage. Resolves
   * when the key has been written.
   *
   *     await client.register('service/api/1', address, { ttl: 15 });
   */
  register(name: string, value: Value, options?: RegisterOptions): Promise<Registration>;
  async register<T>(
    name: string,
    value: T,
    options: Partial<TypedRegisterOptions<T>> = {},
  ): Promise<Registration<T>> {
    return new Registration(this, name, options).start(value);
  }

  /**
   * Runs `work` as a serializable transaction and returns its result. If a key that it read has changed by
   * the time it commits, `work` runs again, so it must have no other side effects. After 32 attempts the
   * call rejects with code `conflict`. If `work` throws, nothing is written. `timeoutMs` applies to each
   * request; use `signal` to limit the total time.
   *
   *     await client.transact(async (tx) => {
   *       const from = Number((await tx.get('accounts/a'))?.text());
   *       const to = Number((await tx.get('accounts/b'))?.text());
   *       tx.put('accounts/a', String(from - 10));
   *       tx.put('accounts/b', String(to + 10));
   *     });
   */
  transact<R>(work: (tx: Tx) => R | Promise<R>, options?: RequestOptions): Promise<R> {
    return transact(this, work, options);
  }
}
