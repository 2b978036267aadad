/**
 * Virtual time in whole microseconds. The event queue defines true time. Each member reads it
 * through its own clock, which may drift and whose wall time may jump.
 */
import { assert, type Clock } from '@conclave/base';

export const MS = 1_000;
export const SECOND = 1_000_000;

/** The source of true time, normally an `EventQueue`. */
export interface TrueTime {
  readonly now: number;
}

export class DriftingClock implements Clock {
  readonly #time: TrueTime;
  /** Local microseconds per million true microseconds; 1,000,000 means no drift. */
  #rate: number;
  #base = 0;
  /** The rate before the clock was frozen, or null while it runs. */
  #frozenRate: number | null = null;
  #since = 0;
  #wallOffsetMs: number;

  /** `driftPpm` in (-500,000, 500,000): +100,000 is a clock that runs 10 % fast. */
  constructor(time: TrueTime, driftPpm: number, wallOffsetMs = 0) {
    assert(Math.abs(driftPpm) < 500_000, 'DriftingClock: drift must be below 50%');
    this.#time = time;
    this.#rate = 1_000_000 + driftPpm;
    this.#wallOffsetMs = wallOffsetMs;
  }

  /** Local microseconds since the start of the run. Never decreases. */
  get localUs(): number {
    return this.#base + Math.floor(((this.#time.now - this.#since) * this.#rate) / 1_000_000);
  }

  /** Converts a local duration to true microseconds. Returns at least 1. */
  trueUs(localUs: number): number {
    return Math.max(1, Math.floor((localUs * 1_000_000) / this.#rate));
  }

  /** Changes the drift from now on. */
  drift(driftPpm: number): void {
    this.#base = this.localUs;
    this.#since = this.#time.now;
    this.#rate = 1_000_000 + driftPpm;
  }

  /** Stops the clock, as on a suspended machine. It does not catch up after `thaw`. */
  freeze(): void {
    if (this.#frozenRate !== null) return;
    this.#base = this.localUs;
    this.#since = this.#time.now;
    this.#frozenRate = this.#rate;
    this.#rate = 0;
  }

  thaw(): void {
    if (this.#frozenRate === null) return;
    this.#since = this.#time.now;
    this.#rate = this.#frozenRate;
    this.#frozenRate = null;
  }

  /** Steps the wall clock. The monotonic clock is not affected. */
  stepWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  monotonicMs(): number {
    return this.localUs / MS;
  }

  wallMs(): number {
    return Math.floor(this.localUs / MS) + this.#wallOffsetMs;
  }
}
