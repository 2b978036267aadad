import { Status } from '@conclave/base';
import { EtcdError, type LeaseKeepAliveResponse, LeaseService } from '@conclave/wire';
import type { Caller } from '../calls/caller.js';
import type { RequestOptions } from '../calls/request-options.js';
import type { Scope } from '../calls/scope.js';
import { errorFromStatus } from '../client-error.js';
import type { KeySpace } from '../key-space.js';
import { REQUEST_OPTIONS, warnAboutUnknownOptions } from '../usage-warnings.js';
import { Lease, Stopwatch, revokeLease, wholeSeconds } from './lease.js';

/** Options for `client.lease()`. */
export interface LeaseOptions extends RequestOptions {
  /** The time to live in seconds, rounded up. The server may raise it to its minimum, about 2 s. */
  readonly ttl: number;
  /** The lease id. By default, the server chooses one. */
  readonly id?: bigint;
}

/** Options for `leases.keepAlive()`. The request options apply to the first renewal. */
export interface KeepAliveOptions extends RequestOptions {
  /** Called with the response to each successful renewal, including the first. It must not throw. */
  readonly onRenewal?: (response: LeaseKeepAliveResponse) => void;
}

/** The result of `leases.info()`. */
export interface LeaseInfo {
  readonly id: bigint;
  /** The remaining time to live, in seconds. */
  readonly ttl: number;
  /** The time to live that was granted, in seconds. */
  readonly grantedTtl: number;
  /** The attached keys that are in this client's namespace. */
  readonly keys: readonly Uint8Array[];
}

/** Manages leases, available as `client.leases`. */
export class Leases {
  /** @internal */
  readonly scope: Scope;
  readonly #caller: Caller;
  readonly #space: KeySpace;

  /** @internal */
  constructor(caller: Caller, space: KeySpace, scope: Scope) {
    this.scope = scope;
    this.#caller = caller;
    this.#space = space;
  }

  /** Grants a lease and keeps it alive until it is revoked or the client is closed. */
  async grant(options: LeaseOptions): Promise<Lease> {
    this.scope.throwIfClosed();
    const { ttl, id = 0n } = options;
    const request = { TTL: wholeSeconds(ttl), ID: id };
    warnAboutUnknownOptions(this.#space.logger, 'lease()', options, [
      'ttl',
      'id',
      ...REQUEST_OPTIONS,
    ]);
    const since = new Stopwatch();
    // If the server picks the id, a duplicate grant only leaves an empty lease that expires.
    const internalOptions = id === 0n ? { isRepeatable: true } : {};
    const response = await this.#caller.call(
      LeaseService.leaseGrant,
      request,
      options,
      internalOptions,
    );
    return new Lease(this.#caller, response.ID, response.TTL, since).moveTo(this.scope);
  }

  /**
   * Renews an existing lease, and keeps it alive like one from `grant()`. Rejects with code `not-found`
   * if the lease does not exist.
   */
  async keepAlive(id: bigint, options: KeepAliveOptions = {}): Promise<Lease> {
    warnAboutUnknownOptions(this.#space.logger, 'keepAlive()', options, [
      'onRenewal',
      ...REQUEST_OPTIONS,
    ]);
    const since = new Stopwatch();
    const response = await this.#caller.call(LeaseService.leaseKeepAlive, { ID: id }, options, {
      maxAttemptsPerEndpoint: Infinity,
    });
    if (response.TTL <= 0) throw errorFromStatus(Status.NOT_FOUND, EtcdError.LEASE_NOT_FOUND);
    options.onRenewal?.(response);
    return new Lease(this.#caller, id, response.TTL, since, options.onRenewal).moveTo(this.scope);
  }

  /** Returns a lease's remaining TTL and keys, or null if it does not exist. */
  async info(id: bigint, options: RequestOptions = {}): Promise<LeaseInfo | null> {
    const request = { ID: id, keys: true };
    const response = await this.#caller.call(LeaseService.leaseTimeToLive, request, options);
    if (response.TTL < 0) return null;
    const keys = response.keys.filter((key) => this.#space.has(key));
    return {
      id,
      ttl: response.TTL,
      grantedTtl: response.grantedTTL,
      keys: keys.map((key) => this.#space.stripPrefix(key)),
    };
  }

  /** Returns the ids of all leases in the cluster. */
  async list(options: RequestOptions = {}): Promise<bigint[]> {
    const response = await this.#caller.call(LeaseService.leaseLeases, {}, options);
    return response.leases.map(({ ID }) => ID);
  }

  /** Revokes a lease and deletes its keys. A lease that does not exist is not an error. */
  revoke(id: bigint): Promise<void> {
    return revokeLease(this.#caller, id);
  }
}
