import { hexId, timerMs } from '@conclave/base';
import { type LeaseKeepAliveResponse, LeaseService } from '@conclave/wire';
import { checkBeforeRead } from '../calls/abort.js';
import { backoffMs } from '../calls/backoff.js';
import type { Caller } from '../calls/caller.js';
import type { RequestOptions } from '../calls/request-options.js';
import type { Scope } from '../calls/scope.js';
import { ClientError, closedError } from '../client-error.js';
import { asyncDispose } from '../disposal.js';

/** The number of renewals per TTL. */
const RENEWALS_PER_TTL = 3;

type RenewalListener = (response: LeaseKeepAliveResponse) => void;

/**
 * A lease that the client renews three times per TTL. The client measures the TTL from before it sends
 * each renewal, so `signal` aborts before the server can expire the lease. If the process or its event
 * loop was paused, `signal` aborts as soon as it is read. If another client revokes the lease, the next renewal detects it.
 */
export class Lease {
  readonly id: bigint;
  /** The granted TTL in seconds, which may be longer than the requested one. */
  readonly ttl: number;
  /**
   * Resolves when the lease may have expired. It does not resolve after `revoke()` or `client.close()`.
   */
  readonly lost: Promise<ClientError>;
  readonly #caller: Caller;
  readonly #onRenewal: RenewalListener | undefined;
  readonly #control = new AbortController();
  readonly #close = (): void => this.#end(closedError());
  #resolveLost: (error: ClientError) => void = () => undefined;
  /** Started just before the last successful renewal was sent. */
  #since: Stopwatch;
  #renewalTimer: ReturnType<typeof setTimeout> | null = null;
  #expiry: ReturnType<typeof setTimeout> | null = null;
  /** The error of the last renewal. `#failures` counts consecutive failures. */
  #lastError: unknown = null;
  #failures = 0;
  #scope: Scope | null = null;
  #hasEnded = false;

  /** @internal */
  constructor(
    caller: Caller,
    id: bigint,
    ttl: number,
    since: Stopwatch,
    onRenewal?: RenewalListener,
  ) {
    this.#caller = caller;
    this.#onRenewal = onRenewal;
    this.id = id;
    this.ttl = ttl;
    this.#since = since;
    this.lost = new Promise((resolve) => (this.#resolveLost = resolve));
    checkBeforeRead(this.signal, () => this.checkExpiry());
    caller.idle.retain();
    // The client may have been closed since the server responded.
    if (caller.isClosed) {
      this.#close();
      return;
    }
    caller.closers.add(this.#close);
    this.#scheduleRenewal(this.#renewalIntervalMs - since.ms);
    this.#watchExpiry();
  }

  /**
   * Aborts with code `lost` when the lease may have expired or `revoke()` is called, and with code
   * `closed` when the client is closed. Pass it to work that depends on the lease.
   */
  get signal(): AbortSignal {
    return this.#control.signal;
  }

  /**
   * Milliseconds until the lease can expire if no further renewal succeeds; 0 if it may have expired.
   */
  get remainingMs(): number {
    return this.signal.aborted ? 0 : Math.max(0, this.ttl * 1000 - this.#since.ms);
  }

  /**
   * Revokes the lease and deletes its keys. If the request fails, the lease still expires after its
   * TTL.
   */
  async revoke(): Promise<void> {
    this.#end(new ClientError('lost', `lease ${hexId(this.id)} was revoked`));
    await revokeLease(this.#caller, this.id);
  }

  /** Revokes the lease at the end of an `await using` block, and ignores an unreachable cluster. */
  async [asyncDispose](): Promise<void> {
    try {
      await this.revoke();
    } catch (error) {
      const isUnreachable = error instanceof ClientError && UNREACHABLE.includes(error.code);
      if (!isUnreachable) throw error;
    }
  }

  /** @internal Makes the renewals stop when `scope` closes, instead of the previous scope. */
  moveTo(scope: Scope): this {
    this.#scope?.delete(this.#close);
    this.#scope = scope;
    scope.add(this.#close);
    return this;
  }

  /** @internal Ends the lease if its timer is overdue. A step of the wall clock alone does not. */
  checkExpiry(): void {
    if (this.#since.monotonicMs >= this.ttl * 1000) this.#expire();
  }

  get #renewalIntervalMs(): number {
    return (this.ttl * 1000) / RENEWALS_PER_TTL;
  }

  #scheduleRenewal(ms: number): void {
    this.#renewalTimer = setTimeout(() => void this.#renew(), timerMs(Math.max(0, ms)));
  }

  async #renew(): Promise<void> {
    const since = new Stopwatch();
    let response: LeaseKeepAliveResponse;
    try {
      response = await this.#caller.call(
        LeaseService.leaseKeepAlive,
        { ID: this.id },
        // A clock jump can shrink `remainingMs` while the server still has the lease.
        { timeoutMs: Math.max(this.remainingMs, this.#renewalIntervalMs), signal: this.signal },
      );
    } catch (error) {
      if (this.signal.aborted) return;
      this.#lastError = error;
      return this.#scheduleRenewal(backoffMs(++this.#failures));
    }
    if (this.signal.aborted) return;
    if (response.TTL <= 0) return this.#lose('it has expired or was revoked');
    this.#since = since;
    this.#lastError = null;
    this.#failures = 0;
    this.#scheduleRenewal(this.#renewalIntervalMs - since.ms);
    this.#watchExpiry();
    this.#onRenewal?.(response);
  }

  #watchExpiry(): void {
    if (this.#expiry !== null) clearTimeout(this.#expiry);
    this.#expiry = setTimeout(() => {
      if (this.remainingMs > 0) this.#watchExpiry();
      else this.#expire();
    }, timerMs(this.remainingMs));
  }

  #expire(): void {
    const reason = this.#lastError instanceof Error ? `: ${this.#lastError.message}` : '';
    this.#lose(`it could not be renewed for ${this.ttl} s${reason}`);
  }

  #lose(reason: string): void {
    if (this.#hasEnded) return;
    const error = new ClientError('lost', `lost lease ${hexId(this.id)}: ${reason}`, {
      cause: this.#lastError,
    });
    this.#caller.state.log('warn', error.message);
    this.#end(error);
    this.#resolveLost(error);
  }

  #end(reason: ClientError): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (this.#renewalTimer !== null) clearTimeout(this.#renewalTimer);
    if (this.#expiry !== null) clearTimeout(this.#expiry);
    this.#caller.closers.delete(this.#close);
    this.#scope?.delete(this.#close);
    this.#caller.idle.release();
    this.#control.abort(reason);
  }
}

const UNREACHABLE: readonly string[] = ['unavailable', 'timeout', 'closed'];

/** Idempotent: a lease that no longer exists is not an error. */
export async function revokeLease(
  caller: Pick<Caller, 'call'>,
  id: bigint,
  options: RequestOptions = {},
): Promise<void> {
  try {
    await caller.call(LeaseService.leaseRevoke, { ID: id }, options, { isRepeatable: true });
  } catch (error) {
    if (!(error instanceof ClientError && error.code === 'not-found')) throw error;
  }
}

/** Validates a TTL and rounds it up, since the protocol counts in whole seconds. */
export function wholeSeconds(ttl: number): number {
  if (ttl > 0 && Number.isFinite(ttl)) return Math.ceil(ttl);
  const got = typeof ttl === 'string' ? `the string "${ttl}"` : ttl;
  throw new ClientError('invalid-argument', `ttl must be a positive number of seconds, got ${got}`);
}

/**
 * Measures elapsed time conservatively. The wall clock keeps running while the machine is suspended,
 * and the monotonic clock never goes back, so the larger of the two is used.
 */
export class Stopwatch {
  readonly #mono = performance.now();
  readonly #wall = Date.now();

  get ms(): number {
    return Math.max(this.monotonicMs, Date.now() - this.#wall);
  }

  get monotonicMs(): number {
    return performance.now() - this.#mono;
  }
}
