/**
 * The connections that may not start calls, because even rejecting them takes too much of the
 * server's time. Their calls wait in the client, where they expire at no cost to the server.
 * Open streams continue, so renewals and watches are not delayed.
 *
 * Connections resume in turn, at a rate that keeps failed calls below `WASTED_SHARE` of the time. A client
 * then sends all its waiting calls, so its stream limit rises in steps.
 */
import { OverloadReport, type Probe } from '@conclave/base';

const WASTED_SHARE = 0.1;
const CREDIT_MS_MAX = 25;
const DEBT_MS_MAX = 75;
/** The time between two changes. A client acknowledges each, and SETTINGS frames are rate-limited. */
const CHANGE_MS = 300;
const SUSPENDED_MS_MAX = 15_000;
/** Without failed calls, all connections resume within this time. */
const ROUND_MS_MIN = 1_500;
/** A connection is *pending* after it resumes, until nearly all calls that had waited are answered. */
const PENDING_SHARE_MAX = 1 / 25;
const PENDING_MS_MAX = 1_000;
const PENDING_CALLS_MIN = 5;
const CHECK_MS = 40;
const REPORT_MS = 500;
/** A connection that has resumed may open this many further streams after each of these steps. */
const STEP_STREAMS = 256;
const STEPS = 10;

export interface Suspendable {
  readonly peer: { readonly address: string };
  readonly isSuspendable: boolean;
  /** The open calls that have not sent their response. */
  countUnanswered(): number;
  /** Lets the client open this many more streams than it has now. 0 suspends the connection. */
  allowStreams(count: number): void;
}

interface Pending {
  readonly sinceMs: number;
  /** The calls that were already open when the connection resumed, such as those waiting for a lock. */
  readonly unanswered: number;
  /** Null until the client has sent something. */
  checkedMs: number | null;
}

export class Suspensions {
  /** Oldest first, each with its recent calls. */
  readonly #suspended = new Map<
    Suspendable,
    { readonly calls: number; readonly sinceMs: number }
  >();
  /** The connections that have resumed with a lower limit, in the order of their last step. */
  readonly #resuming = new Map<Suspendable, { readonly step: number; readonly sinceMs: number }>();
  readonly #pending = new Map<Suspendable, Pending>();
  #peakSize = 0;
  #creditMs = 0;
  #creditedMs = 0;
  #polledMs = 0;
  readonly #report: OverloadReport;
  #reportedMs = 0;
  #isReported = false;

  constructor(probe: Probe) {
    this.#report = new OverloadReport(probe, 'call');
  }

  get size(): number {
    return this.#suspended.size + this.#resuming.size;
  }

  has(connection: Suspendable): boolean {
    return this.#suspended.has(connection);
  }

  received(connection: Suspendable, nowMs: number): void {
    const pending = this.#pending.size > 0 ? this.#pending.get(connection) : undefined;
    if (pending !== undefined) pending.checkedMs ??= nowMs;
  }

  closed(connection: Suspendable): void {
    for (const all of [this.#suspended, this.#resuming, this.#pending]) all.delete(connection);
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

  add(connection: Suspendable, calls: number, nowMs: number): void {
    if (this.size === 0) [this.#peakSize, this.#polledMs] = [0, nowMs];
    if (this.#suspended.has(connection)) return;
    this.#resuming.delete(connection);
    this.#suspended.set(connection, { calls, sinceMs: nowMs });
    this.#peakSize = Math.max(this.#peakSize, this.#suspended.size);
    connection.allowStreams(0);
  }

  /** Restarts a suspension, because earlier calls are still arriving. */
  prolong(connection: Suspendable, nowMs: number): void {
    const suspension = this.#suspended.get(connection);
    if (suspension === undefined) return;
    this.#suspended.delete(connection);
    this.#suspended.set(connection, { ...suspension, sinceMs: nowMs });
  }

  /** Must be called periodically after `add`, until it returns false. */
  poll(hasBacklog: boolean, nowMs: number): boolean {
    if (nowMs - this.#reportedMs >= REPORT_MS) this.#updateReport(nowMs);
    this.#resume(hasBacklog, nowMs);
    return this.size > 0 || this.#isReported;
  }

  #updateReport(nowMs: number): void {
    const loads = new Map<string, number>();
    for (const [{ peer }, { calls }] of this.#suspended) {
      const host = peer.address.replace(/:\d+$/, '');
      loads.set(host, calls + (loads.get(host) ?? 0));
    }
    this.#reportedMs = nowMs;
    this.#isReported = this.#report.update(nowMs, loads.size > 0 ? loads : null);
    const fields = { connections: this.#suspended.size };
    if (loads.size > 0) this.#report.warn(nowMs, 'suspended the busiest connections', fields);
  }

  #resume(hasBacklog: boolean, nowMs: number): void {
    const elapsedMs = nowMs - this.#polledMs;
    this.#polledMs = nowMs;
    this.waste(0, nowMs);
    for (const [connection, { step, sinceMs }] of this.#resuming) {
      if (nowMs - sinceMs < CHANGE_MS) break;
      this.#raise(connection, step + 1, nowMs);
    }
    for (const [connection, pending] of this.#pending) {
      // Rejections answer the calls quickly, but are no sign of spare time.
      const hasFailed = this.has(connection) && nowMs - pending.sinceMs < CHANGE_MS;
      if (!hasFailed && !isPending(connection, pending, nowMs)) this.#pending.delete(connection);
    }
    const freeShare = PENDING_SHARE_MAX - this.#pending.size / this.#peakSize;
    const mayResume = !hasBacklog && this.#creditMs > 0 && freeShare > 0;
    const share = mayResume ? Math.min(freeShare, elapsedMs / ROUND_MS_MIN) : 0;
    let left = this.#peakSize * Math.max(share, elapsedMs / SUSPENDED_MS_MAX);
    for (const [connection, { sinceMs }] of this.#suspended) {
      if (left-- <= 0 || nowMs - sinceMs < (mayResume ? CHANGE_MS : SUSPENDED_MS_MAX)) return;
      this.#suspended.delete(connection);
      const unanswered = connection.countUnanswered();
      this.#pending.set(connection, { sinceMs: nowMs, unanswered, checkedMs: null });
      this.#raise(connection, 0, nowMs);
    }
  }

  #raise(connection: Suspendable, step: number, nowMs: number): void {
    this.#resuming.delete(connection);
    if (step < STEPS) this.#resuming.set(connection, { step, sinceMs: nowMs });
    connection.allowStreams(step < STEPS ? STEP_STREAMS : Number.POSITIVE_INFINITY);
  }
}

function isPending(connection: Suspendable, pending: Pending, nowMs: number): boolean {
  if (nowMs - pending.sinceMs >= PENDING_MS_MAX) return false;
  if (nowMs - (pending.checkedMs ?? nowMs) < CHECK_MS) return true;
  pending.checkedMs = nowMs;
  return connection.countUnanswered() - pending.unanswered >= PENDING_CALLS_MIN;
}
