/**
 * The suspended connections of a server. Their new calls wait in the client, where they expire at no cost to
 * the server.
 */
import { type Probe, hostOf } from '@conclave/base';
import type { LoadMeter } from './load-meter.js';
import { OverloadReport } from './overload-report.js';

/** Input that has waited for this long is late. A garbage collection or a burst causes less. */
export const LATE_MS = 300;
/** On a busy server, the suspended connections resume in a round of this time, so that none is excluded. */
const ROUND_MS = 10_000;
/**
 * The time of a round while the read of a suspendable connection is late. A connection that resumes sends all
 * its waiting calls at once, and renewals wait behind them. A client's calls wait for about 10 s, including
 * retries, so this round admits a sixth of them.
 */
const SLOW_ROUND_MS = 60_000;
/** If fewer are suspended, the load has another cause, so they resume at the rate of this many. */
const ROUND_CONNECTIONS_MIN = 10;
/** A read with fewer calls saves too little to suspend its connection. */
const CALLS_MIN = 3;
/** The mean number of calls follows about this many reads, which is less than one iteration has. */
const MEAN_READS = 8;

export interface Suspendable {
  readonly address: string;
  setSuspended(isSuspended: boolean): void;
}

export class Suspensions {
  readonly #meter: LoadMeter;
  readonly #report: OverloadReport;
  readonly #schedulePoll: () => void;
  /** Oldest first, each with the calls of its last read. */
  readonly #suspended = new Map<Suspendable, number>();
  /** The suspendable connections that wait for a read, oldest first, each with the start of its wait. */
  readonly #unread = new Map<Suspendable, number>();
  /** The connections that resume in this period, and those of them that use idle time. */
  #resuming = 0;
  #spare = 0;
  /** The most that were suspended since none was. */
  #peak = 0;
  #meanCalls = 0;

  constructor(meter: LoadMeter, probe: Probe, schedulePoll: () => void) {
    this.#meter = meter;
    this.#report = new OverloadReport(probe, 'call');
    this.#schedulePoll = schedulePoll;
  }

  get needsPoll(): boolean {
    return this.#suspended.size > 0 || this.#report.isOverloaded;
  }

  /** Reports that a suspendable connection waits for a read. */
  waits(connection: Suspendable, nowMs: number): void {
    this.#unread.set(connection, nowMs);
  }

  /**
   * Records a read, and returns whether it is large enough to be a cause of a backlog. Any connection can
   * suffer from one.
   */
  observeRead(connection: Suspendable, calls: number): boolean {
    this.#unread.delete(connection);
    const isLarge = calls >= Math.max(CALLS_MIN, this.#meanCalls / 2);
    if (calls > 0) this.#meanCalls += (calls - this.#meanCalls) / MEAN_READS;
    return isLarge;
  }

  /** Suspends a connection, unless the server has idle time. */
  suspend(connection: Suspendable, calls: number): void {
    if (!this.#meter.isBusy || this.#suspended.has(connection)) return;
    this.#suspended.set(connection, calls);
    connection.setSuspended(true);
    this.#schedulePoll();
  }

  closed(connection: Suspendable): void {
    this.#suspended.delete(connection);
    this.#unread.delete(connection);
  }

  /** Resumes the connections that are due. */
  poll(nowMs: number, elapsedMs: number): void {
    const loads = new Map<string, number>();
    const { size } = this.#suspended;
    this.#peak = size === 0 ? 0 : Math.max(this.#peak, size, ROUND_CONNECTIONS_MIN);
    this.#spare = this.#meter.isBusy ? 0 : Math.min(size, 2 * this.#spare + 1);
    const [unreadSinceMs = nowMs] = this.#unread.values();
    const roundMs = nowMs - unreadSinceMs < LATE_MS ? ROUND_MS : SLOW_ROUND_MS;
    this.#resuming = (this.#resuming % 1) + this.#spare + (this.#peak * elapsedMs) / roundMs;
    let left = this.#resuming;
    for (const [connection, calls] of this.#suspended) {
      const host = hostOf(connection.address);
      loads.set(host, calls + (loads.get(host) ?? 0));
      if (left-- < 1) continue;
      this.#suspended.delete(connection);
      connection.setSuspended(false);
    }
    this.#report.update(nowMs, loads.size > 0 ? loads : null);
    const fields = { connections: this.#suspended.size };
    if (loads.size > 0) this.#report.warn(nowMs, 'suspended the busiest connections', fields);
  }
}
