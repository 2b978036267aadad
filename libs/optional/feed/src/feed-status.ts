/**
 * Reports for how long, and why, the feed has not been publishing. A publisher that has stopped appends
 * the reason to its claim, so that every member can report it, even if a gateway publishes.
 */
import { ConclaveError, FEED_STOP_REASONS, type FeedStopReason, type Probe } from '@conclave/base';

export class FeedError extends ConclaveError<FeedStopReason> {}

/** Any other error comes from the NATS client. */
export function asFeedError(error: unknown): FeedError {
  if (error instanceof FeedError) return error;
  const text = error instanceof Error ? error.message || error.name : String(error);
  return new FeedError('unavailable', text);
}

export function claimValue(name: string, reason: FeedStopReason | null): string {
  return reason === null ? name : `${name} stopped=${reason}`;
}

/** `value` is null if no process holds the claim. Returns null if the feed is running. */
export function reasonInClaim(value: string | null): FeedStopReason | null {
  if (value === null) return 'no-publisher';
  return FEED_STOP_REASONS.find((reason) => value.endsWith(claimValue('', reason))) ?? null;
}

export class StopGauge {
  readonly #probe: Probe;
  #reason: FeedStopReason | null = null;
  #sinceMs = 0;

  constructor(probe: Probe) {
    this.#probe = probe;
    for (const reason of FEED_STOP_REASONS) this.#set(reason, 0);
  }

  /** Returns the duration of the stop. A change of the reason does not restart it. */
  update(reason: FeedStopReason | null, nowMs: number): number {
    if (this.#reason === null || reason === null) this.#sinceMs = nowMs;
    if (this.#reason !== null) this.#set(this.#reason, 0);
    this.#reason = reason;
    if (reason !== null) this.#set(reason, Math.ceil((nowMs - this.#sinceMs) / 1_000));
    return nowMs - this.#sinceMs;
  }

  #set(reason: FeedStopReason, seconds: number): void {
    this.#probe.gauge('conclave_feed_stopped_seconds', seconds, { reason });
  }
}
