/**
 * A timer wheel with one bucket per tick, for many timers that rarely fire. Setting and clearing
 * are O(1). A timer fires up to one tick late, and never early.
 *
 * Invariant: a timer is only in the bucket that its `timerBucket` field names.
 */
import { assert } from '../assert.js';

export interface Timer {
  /** Set by `TimerWheel`. It is -1 while the timer is inactive. */
  timerBucket: number;
  timerFired(): void;
}

export class TimerWheel {
  readonly #tickMs: number;
  readonly #buckets = new Map<number, Set<Timer>>();
  /** All earlier buckets have fired. */
  #next: number;

  constructor(tickMs: number, nowMs: number) {
    assert(tickMs > 0, 'tickMs must be positive');
    this.#tickMs = tickMs;
    this.#next = Math.floor(nowMs / tickMs) + 1;
  }

  get isEmpty(): boolean {
    return this.#buckets.size === 0;
  }

  /** Sets or resets `timer`. A time in the past fires with the next tick. */
  set(timer: Timer, atMs: number): void {
    this.clear(timer);
    const bucket = Math.max(Math.ceil(atMs / this.#tickMs), this.#next);
    let waiting = this.#buckets.get(bucket);
    if (waiting === undefined) {
      waiting = new Set();
      this.#buckets.set(bucket, waiting);
    }
    waiting.add(timer);
    timer.timerBucket = bucket;
  }

  clear(timer: Timer): void {
    if (timer.timerBucket < 0) return;
    const waiting = this.#buckets.get(timer.timerBucket);
    waiting?.delete(timer);
    if (waiting?.size === 0) this.#buckets.delete(timer.timerBucket);
    timer.timerBucket = -1;
  }

  /** Fires the timers that are due, in bucket order. A timer may set itself again when it fires. */
  advance(nowMs: number): void {
    const last = Math.floor(nowMs / this.#tickMs);
    if (last < this.#next) return;
    // After a long gap, sorting the occupied buckets is cheaper than visiting every bucket.
    const due =
      last - this.#next < this.#buckets.size
        ? Array.from({ length: last - this.#next + 1 }, (_, i) => this.#next + i)
        : [...this.#buckets.keys()].filter((b) => b <= last).sort((a, b) => a - b);
    this.#next = last + 1;
    for (const bucket of due) this.#fireBucket(bucket);
  }

  #fireBucket(bucket: number): void {
    const waiting = this.#buckets.get(bucket);
    if (waiting === undefined) return;
    // The bucket stays in the map while it fires, so that a timer can clear a later one.
    for (const timer of waiting) {
      waiting.delete(timer);
      timer.timerBucket = -1;
      timer.timerFired();
    }
    this.#buckets.delete(bucket);
  }
}
