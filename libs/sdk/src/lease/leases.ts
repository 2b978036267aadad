/** Leases: granted, looked at, listed and revoked. */
import { LeaseService } from '@conclave/wire';
import type { Caller, RequestOptions } from '../calls/caller.js';
import type { KeySpace } from '../key-space.js';
import { REQUEST_OPTIONS, warnAboutUnknownOptions } from '../option-names.js';
import { Lease, revokeLease, wholeSeconds } from './lease.js';
import { Stopwatch } from './stopwatch.js';

export interface LeaseOptions extends RequestOptions {
  /** Seconds that the keys outlive this process. A server may give more, some 2 s at least. */
  readonly ttl: number;
  /** To choose it; by default the server does. */
  readonly id?: bigint;
}

export interface LeaseInfo {
  readonly id: bigint;
  /** Seconds left. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /** That hang on it, of the namespace. */
  readonly keys: readonly Uint8Array[];
}

export class Leases {
  readonly #caller: Caller;
  readonly #space: KeySpace;

  /** @internal */
  constructor(caller: Caller, space: KeySpace) {
    this.#caller = caller;
    this.#space = space;
  }

  /** A lease that is kept alive from here until it is revoked, or the client closed. */
  async grant(options: LeaseOptions): Promise<Lease> {
    const { ttl, id = 0n } = options;
    const request = { TTL: wholeSeconds(ttl), ID: id };
    warnAboutUnknownOptions('lease()', options, ['ttl', 'id', ...REQUEST_OPTIONS]);
    const since = new Stopwatch();
    // Without an id, one that was granted unheard is a lease that nobody renews.
    const traits = id === 0n ? { isRepeatable: true } : {};
    const answer = await this.#caller.ask(LeaseService.leaseGrant, request, options, traits);
    return new Lease(this.#caller, answer.ID, answer.TTL, since);
  }

  /** Null: there is no such lease. */
  async info(id: bigint, options: RequestOptions = {}): Promise<LeaseInfo | null> {
    const request = { ID: id, keys: true };
    const answer = await this.#caller.ask(LeaseService.leaseTimeToLive, request, options);
    if (answer.TTL < 0) return null;
    const keys = answer.keys.filter((key) => this.#space.has(key));
    return {
      id,
      ttl: answer.TTL,
      grantedTtl: answer.grantedTTL,
      keys: keys.map((key) => this.#space.nameOf(key)),
    };
  }

  /** The ids of all there are. */
  async list(options: RequestOptions = {}): Promise<bigint[]> {
    const answer = await this.#caller.ask(LeaseService.leaseLeases, {}, options);
    return answer.leases.map(({ ID }) => ID);
  }

  /** Ends it, and deletes its keys; one that is gone is no fault. */
  revoke(id: bigint): Promise<void> {
    return revokeLease(this.#caller, id);
  }
}
