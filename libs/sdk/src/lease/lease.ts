/**
 * A lease that keeps itself alive, and says when it may be lost.
 *
 * A server counts the time of a lease from the request that renews it. Here it is counted from before that
 * request was sent. So `signal` aborts before the keys can be gone, never after.
 */
import { timerMs } from '@conclave/base';
import { LeaseService } from '@conclave/wire';
import { type Caller, closedError } from '../calls/caller.js';
import { backoffMs } from '../calls/single-request.js';
import { ClientError } from '../client-error.js';
import { asyncDispose } from '../disposal.js';
import { Stopwatch } from './stopwatch.js';

/** Renewals within the time to live. */
const BEATS = 3;

export class Lease {
  readonly id: bigint;
  /** Seconds, as the server has it: it may give more than was asked for. */
  readonly ttl: number;
  /** Resolves when the lease may be lost; not if it was revoked here, or the client closed. */
  readonly lost: Promise<ClientError>;
  readonly #caller: Caller;
  readonly #control = new AbortController();
  readonly #close = (): void => this.#end(closedError());
  #tellLost: (error: ClientError) => void = () => undefined;
  /** Since before the last request that was answered well was sent. */
  #since: Stopwatch;
  #beat: ReturnType<typeof setTimeout> | null = null;
  #expiry: ReturnType<typeof setTimeout> | null = null;
  /** Why it was not renewed, and how often in a row. */
  #fault: unknown = null;
  #failures = 0;

  /** @internal */
  constructor(caller: Caller, id: bigint, ttl: number, since: Stopwatch) {
    this.#caller = caller;
    this.id = id;
    this.ttl = ttl;
    this.#since = since;
    this.lost = new Promise((resolve) => (this.#tellLost = resolve));
    // The client may have been closed since the server answered.
    if (caller.isClosed) {
      this.#close();
      return;
    }
    caller.closers.add(this.#close);
    this.#watchExpiry();
    this.#beatIn(this.#beatMs - since.ms);
  }

  /**
   * Aborts when the lease may be lost, with a `ClientError` of code `lost`; also once it is revoked. Hand
   * it to whatever must not go on without the lease.
   */
  get signal(): AbortSignal {
    return this.#control.signal;
  }

  /**
   * Milliseconds for which the lease is certainly held if no server answers any more; 0: it may be lost. A
   * timer can be late, in a process that was busy or asleep; this is not.
   */
  get remainingMs(): number {
    return this.signal.aborted ? 0 : Math.max(0, this.ttl * 1000 - this.#since.ms);
  }

  /** Ends it, and deletes the keys that hang on it. If no server is there to hear it, its time ends it. */
  async revoke(): Promise<void> {
    this.#end(new ClientError('lost', `lease ${this.id} was revoked`));
    await revokeLease(this.#caller, this.id);
  }

  /** Revokes it; that no server can be reached is no fault, for its time will end it. */
  async [asyncDispose](): Promise<void> {
    try {
      await this.revoke();
    } catch (error) {
      const isAway = error instanceof ClientError && AWAY.includes(error.code);
      if (!isAway) throw error;
    }
  }

  get #beatMs(): number {
    return (this.ttl * 1000) / BEATS;
  }

  #beatIn(ms: number): void {
    this.#beat = setTimeout(() => void this.#renew(), timerMs(Math.max(0, ms)));
  }

  async #renew(): Promise<void> {
    const since = new Stopwatch();
    try {
      const answer = await this.#caller.ask(
        LeaseService.leaseKeepAlive,
        { ID: this.id },
        // Time enough also if the clock was set: the server may well have it still.
        { timeoutMs: Math.max(this.remainingMs, this.#beatMs), signal: this.signal },
      );
      if (this.signal.aborted) return;
      if (answer.TTL <= 0) return this.#lose('the server no longer has it');
      this.#since = since;
      this.#fault = null;
      this.#failures = 0;
      this.#watchExpiry();
      this.#beatIn(this.#beatMs - since.ms);
    } catch (error) {
      if (this.signal.aborted) return;
      this.#fault = error;
      this.#beatIn(backoffMs(++this.#failures));
    }
  }

  #watchExpiry(): void {
    if (this.#expiry !== null) clearTimeout(this.#expiry);
    this.#expiry = setTimeout(() => {
      if (this.remainingMs > 0) return this.#watchExpiry();
      const why = this.#fault instanceof Error ? `: ${this.#fault.message}` : '';
      this.#lose(`no server has renewed it for ${this.ttl} s${why}`);
    }, timerMs(this.remainingMs));
  }

  #lose(why: string): void {
    const error = new ClientError('lost', `lease ${this.id} may be lost: ${why}`, {
      cause: this.#fault,
    });
    this.#end(error);
    this.#tellLost(error);
  }

  #end(reason: ClientError): void {
    if (this.signal.aborted) return;
    if (this.#beat !== null) clearTimeout(this.#beat);
    if (this.#expiry !== null) clearTimeout(this.#expiry);
    this.#caller.closers.delete(this.#close);
    this.#control.abort(reason);
  }
}

const AWAY: readonly string[] = ['unavailable', 'timeout', 'closed'];

/** Done twice it is done once: that it is gone already is no fault. */
export async function revokeLease(caller: Caller, id: bigint): Promise<void> {
  try {
    await caller.ask(LeaseService.leaseRevoke, { ID: id }, {}, { isRepeatable: true });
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
