/** The measurements on which all decisions of a scheduler rest. None is older than about a second. */
import { type Clock, assertLe } from '@conclave/base';

/** The interval of all measurements. It spans several iterations of a busy event loop. */
export const PERIOD_MS = 100;
/** The utilization of a saturated event loop. It still waits briefly for its disk and its peers. */
export const BUSY = 0.9;
/** The time constant of the rates. It smooths batches, and forgets a storm within seconds. */
const MEMORY_MS = 500;
/** A client that exits abandons many requests, but only in one or two periods. */
const ABANDONING_PERIODS = 3;

export interface MeterPorts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'idleMs'>;
  /** Whether work is waiting for other threads of this process, which then counts as busy. */
  hasBusyWorkers?(): boolean;
}

export class LoadMeter {
  /** The part of the time in which the server works. It falls slowly, so one slow sync changes little. */
  utilization = 0;
  /** The cost that completes per millisecond, and per millisecond of work. */
  rate = 0;
  capacity = 0;
  /** The cost whose callers have left, relative to the cost that has completed. */
  abandonedRatio = 0;
  /** Nothing has finished in the last period. */
  isSilent = false;
  /** The weight that earlier periods had at the end of the last one. */
  decay = 1;
  finishedMs = 0;
  #startMs: number;
  #idleMs: number;
  // Sums over about the last `MEMORY_MS`.
  #completed = 0;
  #abandoned = 0;
  #workMs = 0;
  #hasAbandoned = false;
  #abandoningPeriods = 0;

  constructor(clock: MeterPorts['clock']) {
    this.#startMs = clock.monotonicMs();
    this.#idleMs = clock.idleMs?.() ?? this.#startMs;
  }

  get isBusy(): boolean {
    return this.utilization >= BUSY;
  }

  get keepsAbandoning(): boolean {
    return this.#abandoningPeriods >= ABANDONING_PERIODS;
  }

  isDue(nowMs: number): boolean {
    return nowMs - this.#startMs >= PERIOD_MS;
  }

  finished(cost: number, nowMs: number): void {
    this.#completed += cost;
    this.finishedMs = nowMs;
  }

  abandoned(cost: number): void {
    this.#abandoned += cost;
    this.#hasAbandoned = true;
  }

  /** Returns false if the period is not over yet. */
  endPeriod(nowMs: number, ports: MeterPorts): boolean {
    if (!this.isDue(nowMs)) return false;
    const periodMs = nowMs - this.#startMs;
    const idleMs = ports.clock.idleMs?.() ?? nowMs;
    const loopShare = Math.max(0, 1 - (idleMs - this.#idleMs) / periodMs);
    const busy = ports.hasBusyWorkers?.() === true ? 1 : loopShare;
    const decay = (this.decay = MEMORY_MS / (MEMORY_MS + periodMs));
    this.utilization = Math.max(busy, busy + decay * (this.utilization - busy));
    this.#workMs += busy * periodMs;
    this.rate = this.#completed / (MEMORY_MS + periodMs);
    this.capacity = this.#completed / Math.max(this.#workMs, PERIOD_MS);
    this.abandonedRatio = this.#abandoned / Math.max(1, this.#completed);
    this.isSilent = this.finishedMs < this.#startMs;
    this.#abandoningPeriods = this.#hasAbandoned ? this.#abandoningPeriods + 1 : 0;
    [this.#startMs, this.#idleMs, this.#hasAbandoned] = [nowMs, idleMs, false];
    this.#completed *= decay;
    this.#abandoned *= decay;
    this.#workMs *= decay;
    assertLe(0, this.utilization, 'the utilization is a number');
    return true;
  }
}
