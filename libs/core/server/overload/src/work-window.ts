/**
 * Limits the cost in progress on a busy server, so that a backlog forms in the queue, where it can be
 * ordered and dropped.
 *
 * The window is the cost that keeps the event loop `BUSY`, or that completes in a target time, if that is
 * more. Requests that wait for a reader, a link, a disk or a quorum leave the loop idle, so they enlarge
 * it.
 */
import { Fifo, assertLe } from '@conclave/base';
import { BUSY } from './load-meter.js';

/** In one period, the window shrinks by up to 30%, and on an idle server, it grows almost fourfold. */
const GAIN = 3;
/** Below this utilization, twice the work would still fit, so no request waits for the event loop. */
const IDLE = 0.5;
/** A busy server cannot measure the wait, so it assumes less each period, down to that of an idle one. */
const WAIT_DECAY = 0.97;
/** The wait of an idle server rises at most this fast, so that one stall does not count. */
const IDLE_WAIT_GROWTH = 1.25;
/**
 * A request counts for at most this long, because it may be lost or have a slow reader. That is
 * several times as long as a full window takes on the slowest supported machine.
 */
const HOLD_MS = 1_000;
/**
 * If a member applies entries but finishes no write, it is working on abandoned ones, and must admit no
 * more. They count for as long as a member waits for a write.
 */
const APPLYING_HOLD_MS = 7_000;

/** The requests that started in one period. */
export interface Cohort {
  readonly startMs: number;
  /** The cost that is in progress, or 0 once the cohort is older than `HOLD_MS`. */
  cost: number;
}

export class WorkWindow {
  inProgress = 0;
  /** The most that was in progress in this period. */
  #peak = 0;
  #size = Number.POSITIVE_INFINITY;
  #floor: number;
  /** The part of a request's latency that is not work: now, and when the server was last idle. */
  #waitMs = 0;
  #idleWaitMs = 0;
  /** The lowest latency in this period. */
  #fastestMs = Number.POSITIVE_INFINITY;
  readonly #sizeMin: number;
  readonly #targetMs: number;
  readonly #limitsIdleServer: boolean;
  #newest: Cohort = { startMs: 0, cost: 0 };
  readonly #older = new Fifo<Cohort>();

  constructor(sizeMin: number, targetMs: number, limitsIdleServer: boolean) {
    this.#limitsIdleServer = limitsIdleServer;
    this.#targetMs = targetMs;
    this.#floor = this.#sizeMin = sizeMin;
  }

  hasRoom(factor: number): boolean {
    return this.inProgress < factor * this.#size;
  }

  /** Whether the requests in progress will take longer than the target. */
  get isSlow(): boolean {
    return this.#waitMs > this.#targetMs || this.inProgress >= this.#floor;
  }

  add(cost: number): Cohort {
    this.#newest.cost += cost;
    this.inProgress += cost;
    if (this.inProgress > this.#peak) this.#peak = this.inProgress;
    return this.#newest;
  }

  remove(cohort: Cohort, cost: number): void {
    if (cohort.cost === 0) return;
    cohort.cost -= cost;
    this.inProgress -= cost;
    assertLe(0, cohort.cost, 'a request leaves the window once');
  }

  observe(latencyMs: number): void {
    if (latencyMs < this.#fastestMs) this.#fastestMs = latencyMs;
  }

  /** `rate` is the cost that has recently completed per millisecond. */
  endPeriod(nowMs: number, utilization: number, rate: number, isApplying: boolean): void {
    const isSilent = this.#fastestMs === Infinity;
    this.#estimateWait(isSilent ? 1 : utilization);
    this.#floor = this.#sizeMin + rate * (this.#targetMs + this.#waitMs);
    const change = 1 + GAIN * (BUSY - utilization);
    // A decrease waits for responses, and until the previous one has taken effect.
    const factor = change < 1 && (isSilent || this.inProgress > this.#size / change) ? 1 : change;
    const used = Math.max(this.#floor, Math.min(this.#peak, this.#size));
    const isUnlimited = utilization < IDLE && !this.#limitsIdleServer;
    this.#size = isUnlimited ? Infinity : Math.max(this.#floor, used * factor);
    if (this.#newest.cost > 0) this.#older.push(this.#newest);
    this.#newest = { startMs: nowMs, cost: 0 };
    const holdMs = isSilent && isApplying ? APPLYING_HOLD_MS : HOLD_MS;
    while (nowMs - (this.#older.peek()?.startMs ?? nowMs) > holdMs) {
      const cohort = this.#older.shift() as Cohort;
      this.remove(cohort, cohort.cost);
    }
    this.#peak = this.inProgress;
  }

  /** With idle time, even the fastest request was waiting for something else. */
  #estimateWait(utilization: number): void {
    if (utilization < IDLE) this.#idleWaitMs = IDLE_WAIT_GROWTH * (this.#idleWaitMs + 1);
    this.#idleWaitMs = Math.min(this.#idleWaitMs, this.#fastestMs);
    const assumedMs = Math.max(this.#idleWaitMs, WAIT_DECAY * this.#waitMs);
    this.#waitMs = Math.min(this.#fastestMs, utilization < BUSY ? Infinity : assumedMs);
    this.#fastestMs = Infinity;
  }
}
