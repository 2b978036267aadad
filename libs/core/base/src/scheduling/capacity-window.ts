/**
 * Limits the cost in progress to what the server has completed within the target latency. By Little's
 * law, a request then takes about that long, whatever the machine and the size of the requests.
 *
 * The limit applies only during *congestion*: most requests are late, and the event loop is saturated, the
 * latency keeps growing, or requests miss their deadlines. Latency alone is no evidence, because a
 * slow disk or a distant member needs more requests in progress.
 */
import { Fifo } from '../collections/fifo.js';

const TARGET_MS_MAX = 1_000;
/** A steady latency above this, from slow readers or a slow disk, would shrink the window to its minimum. */
const INHERENT_MS = 1.1 * TARGET_MS_MAX;
/** The target is this multiple of the lowest latency in `BASELINE_PERIODS`. */
const TARGET_FACTOR = 2;
const BASELINE_PERIODS = 20;
/** A request keeps its place for at most this many targets, since it may be lost or have a slow reader. */
const HOLD_TARGETS = 4;
/** The time constant of the completion rate. */
const MEMORY_TARGETS = 2;
const COHORT_MS = 50;
const PERIOD_MS = 100;
/** The utilization of an event loop that rarely waits for input. */
const SATURATED = 0.85;
const TARGET_DECAY = 0.97;
/** The latency is growing if it exceeds its recent peak by `RISE_MS` in this many periods in a row. */
const RISES_MIN = 3;
const RISE_MS = 10;
const PEAK_DECAY = 0.9;
/** Growth counts as pressure for this long, by when a lasting one has become an overload. */
const GROWING_MS = 8_000;
/** Congestion ends if no request has waited or was late for this long. */
const QUIET_MS = 2_000;

/** The requests that started at about the same time. */
export interface Cohort {
  readonly startMs: number;
  /** The cost that is in progress, or 0 once the cohort has been released. */
  cost: number;
}

export class CapacityWindow {
  inFlight = 0;
  isCongested = false;
  /** Whether most requests of the last period were late. */
  isLate = false;
  /** The mean of the last period in which requests completed. */
  latencyMs = 0;
  #sizeMin: number;
  readonly #tightMin: number;
  readonly #slackMin: number;
  readonly #targetMsMin: number;
  #targetMs: number;
  /** The mean cost that completes within one target. */
  #completed = 0;
  #decayedMs = 0;
  #congestedMs = 0;
  #periodStartMs = 0;
  #idleMs = 0;
  readonly #recentMs: number[] = [];
  #peakMs = 0;
  #rises = 0;
  #growingUntilMs = 0;
  #inherentUntilMs = 0;
  readonly #cohorts = new Fifo<Cohort>();
  #newest: Cohort = { startMs: Number.NEGATIVE_INFINITY, cost: 0 };

  // The samples of the current period, weighted by cost.
  #cost = 0;
  #sumMs = 0;
  /** The late cost minus the timely cost. */
  #lateness = 0;

  /** `slackMin` replaces `sizeMin`, except in an overload that has saturated the event loop. */
  constructor(targetMs: number, sizeMin: number, slackMin = sizeMin) {
    this.#tightMin = sizeMin;
    this.#sizeMin = this.#slackMin = slackMin;
    this.#targetMs = this.#targetMsMin = targetMs;
  }

  get size(): number {
    return this.isCongested ? Math.max(this.#sizeMin, this.#completed) : Number.POSITIVE_INFINITY;
  }

  add(cost: number, nowMs: number): Cohort {
    if (nowMs - this.#newest.startMs >= COHORT_MS) {
      this.#advance(nowMs);
      this.#cohorts.push((this.#newest = { startMs: nowMs, cost: 0 }));
    }
    this.#newest.cost += cost;
    this.inFlight += cost;
    return this.#newest;
  }

  remove(cohort: Cohort, cost: number): void {
    if (cohort.cost === 0) return;
    cohort.cost -= cost;
    this.inFlight -= cost;
  }

  observe(cost: number, tookMs: number, nowMs: number): void {
    if (nowMs - this.#decayedMs >= COHORT_MS) this.#decay(nowMs);
    this.#completed += cost / MEMORY_TARGETS;
    this.#cost += cost;
    this.#sumMs += cost * tookMs;
    this.#lateness += tookMs > this.#targetMs ? cost : -cost;
  }

  /** Frees the places of the cohorts that started before `startMs`, and returns their cost. */
  releaseBefore(startMs: number): number {
    const { inFlight } = this;
    while ((this.#cohorts.peek()?.startMs ?? startMs) < startMs) {
      const cohort = this.#cohorts.shift() as Cohort;
      this.remove(cohort, cohort.cost);
    }
    return inFlight - this.inFlight;
  }

  /** Must be called periodically. `idleMs` is `Clock.idleMs`. */
  poll(nowMs: number, idleMs: number, isOverloaded: boolean, hasQueue: boolean): void {
    this.#advance(nowMs);
    const periodMs = nowMs - this.#periodStartMs;
    if (periodMs < PERIOD_MS) return;
    const utilization = 1 - (idleMs - this.#idleMs) / periodMs;
    // A server that never waits has enough requests in progress.
    if (isOverloaded && utilization > SATURATED) {
      this.#targetMs = Math.max(this.#targetMsMin, this.#targetMs * TARGET_DECAY);
      this.#sizeMin = this.#tightMin;
    } else if (!isOverloaded) this.#sizeMin = this.#slackMin;
    [this.#periodStartMs, this.#idleMs] = [nowMs, idleMs];
    this.isLate = this.#lateness > 0;
    if (this.#cost > 0) this.#updateLatency(this.#sumMs / this.#cost, nowMs);
    // The requests in progress will be late.
    this.isLate ||=
      this.#rises >= RISES_MIN && this.inFlight > Math.max(this.#sizeMin, 2 * this.#completed);
    if (this.isLate || hasQueue) this.#congestedMs = nowMs;
    const continues = this.isCongested && nowMs - this.#congestedMs < QUIET_MS;
    const hasBacklog = utilization > SATURATED || nowMs < this.#growingUntilMs;
    const isUnderPressure = hasBacklog || (isOverloaded && nowMs >= this.#inherentUntilMs);
    this.isCongested = isUnderPressure && (this.isLate || continues);
    this.#cost = this.#sumMs = this.#lateness = 0;
  }

  #updateLatency(latencyMs: number, nowMs: number): void {
    // A backlog raises the latency steadily, whereas a slow disk raises it in one step.
    this.#rises = latencyMs > this.#peakMs + RISE_MS ? this.#rises + 1 : 0;
    this.#peakMs = Math.max(latencyMs, this.#peakMs * PEAK_DECAY);
    if (this.#rises >= RISES_MIN) this.#growingUntilMs = nowMs + GROWING_MS;
    this.#inherentUntilMs = latencyMs > INHERENT_MS ? nowMs + latencyMs : 0;
    this.latencyMs = latencyMs;
    this.#updateTarget();
  }

  /** Raises the target above a latency that is not caused by the requests in progress. */
  #updateTarget(): void {
    const { latencyMs } = this;
    this.#recentMs.push(latencyMs);
    if (this.#recentMs.length > BASELINE_PERIODS) this.#recentMs.shift();
    let targetMs = Math.min(this.#targetMs, TARGET_FACTOR * latencyMs);
    if (!this.isCongested) targetMs = TARGET_FACTOR * Math.min(...this.#recentMs);
    else if (this.isLate && Math.max(this.size, this.inFlight) <= 2 * this.#sizeMin) {
      targetMs = TARGET_FACTOR * latencyMs;
    }
    this.#targetMs = Math.min(TARGET_MS_MAX, Math.max(this.#targetMsMin, targetMs));
  }

  #advance(nowMs: number): void {
    this.#decay(nowMs);
    this.#lateness += this.releaseBefore(nowMs - HOLD_TARGETS * this.#targetMs);
  }

  #decay(nowMs: number): void {
    if (nowMs <= this.#decayedMs) return;
    this.#completed *= Math.exp((this.#decayedMs - nowMs) / (MEMORY_TARGETS * this.#targetMs));
    this.#decayedMs = nowMs;
  }
}
