/**
 * The connections that may not start calls, because even rejecting them takes too much of the
 * server's time. Their calls wait in the client, where they expire at no cost to the server.
 * Open streams continue, so renewals and watches are not delayed.
 *
 * Connections resume in turn, at a rate that keeps failed calls below `WASTED_SHARE` of the time.
 */
const WASTED_SHARE = 0.15;
const CREDIT_MS_MAX = 50;
const DEBT_MS_MAX = 100;
/** A client acknowledges each change, and SETTINGS frames are rate-limited. */
const SUSPENDED_MS_MIN = 300;
const SUSPENDED_MS_MAX = 15_000;
/** Without failed calls, all connections resume within this time. */
const ROUND_MS_MIN = 1_500;
/** The largest part of them that resumes before the effect is known. */
const STEP_MAX = 1 / 25;

export interface Suspendable {
  setSuspended(isSuspended: boolean): void;
}

export class Suspensions {
  /** Oldest first, each with its start time. */
  readonly #suspended = new Map<Suspendable, number>();
  #peakSize = 0;
  #creditMs = 0;
  #creditedMs = 0;
  #polledMs = 0;

  get size(): number {
    return this.#suspended.size;
  }

  /** Records the time of failed calls. Returns true if their connection should be suspended. */
  waste(ms: number, nowMs: number): boolean {
    const earnedMs = (nowMs - this.#creditedMs) * WASTED_SHARE;
    this.#creditMs = Math.max(
      -DEBT_MS_MAX,
      Math.min(CREDIT_MS_MAX, this.#creditMs + earnedMs) - ms,
    );
    this.#creditedMs = nowMs;
    return this.size > 0 || this.#creditMs === -DEBT_MS_MAX;
  }

  add(connection: Suspendable, nowMs: number): void {
    if (this.size === 0) [this.#peakSize, this.#polledMs] = [0, nowMs];
    if (this.#suspended.has(connection)) return;
    this.#suspended.set(connection, nowMs);
    this.#peakSize = Math.max(this.#peakSize, this.size);
    connection.setSuspended(true);
  }

  /** Must be called periodically while `size` is not 0. */
  poll(hasBacklog: boolean, nowMs: number): void {
    const elapsedMs = nowMs - this.#polledMs;
    this.#polledMs = nowMs;
    this.waste(0, nowMs);
    const mayResume = !hasBacklog && this.#creditMs > 0;
    const share = mayResume ? Math.min(STEP_MAX, elapsedMs / ROUND_MS_MIN) : 0;
    let left = this.#peakSize * Math.max(share, elapsedMs / SUSPENDED_MS_MAX);
    for (const [connection, sinceMs] of this.#suspended) {
      if (left-- <= 0 || nowMs - sinceMs < (mayResume ? SUSPENDED_MS_MIN : SUSPENDED_MS_MAX))
        return;
      this.#suspended.delete(connection);
      connection.setSuspended(false);
    }
  }
}
