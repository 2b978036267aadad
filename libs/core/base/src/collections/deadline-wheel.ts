/**
 * Tracks many deadlines with one timer, in buckets of 10 ms. An item expires at most one bucket
 * after its deadline, and never before it.
 */
import { assertLe } from '../assert.js';

const BUCKET_MS = 10;
/** About 32 years. Longer timeouts are clamped. */
const TIMEOUT_MS_MAX = 1e12;

/** An item with a deadline. Only the wheel writes `deadlineBucket`. */
export interface Expiring {
  deadlineBucket: number;
  deadlineExceeded(): void;
}

/**
 * Runs `task` every `ms` until the returned function is called. Must not keep the process alive.
 */
export type Ticker = (ms: number, task: () => void) => () => void;

/** Adds and removes items in constant time. The timer runs only while there are items. */
export class DeadlineWheel {
  readonly #buckets = new Map<number, Set<Expiring>>();
  readonly #nowMs: () => number;
  readonly #ticker: Ticker;
  #stop: (() => void) | null = null;
  /** The last bucket that has expired. */
  #done = 0;

  constructor(nowMs: () => number, ticker: Ticker) {
    this.#nowMs = nowMs;
    this.#ticker = ticker;
  }

  add(item: Expiring, timeoutMs: number): void {
    const at = this.#nowMs() + Math.min(timeoutMs, TIMEOUT_MS_MAX);
    if (this.#buckets.size === 0) this.#start();
    const bucket = Math.max(Math.ceil(at / BUCKET_MS), this.#done + 1);
    const set = this.#buckets.get(bucket);
    if (set === undefined) this.#buckets.set(bucket, new Set([item]));
    else set.add(item);
    item.deadlineBucket = bucket;
  }

  remove(item: Expiring): void {
    const set = this.#buckets.get(item.deadlineBucket);
    if (set === undefined) return;
    set.delete(item);
    if (set.size > 0) return;
    this.#buckets.delete(item.deadlineBucket);
    if (this.#buckets.size === 0) this.#stopTimer();
  }

  /** Expires the items whose deadlines have passed. */
  expire(): void {
    const now = Math.floor(this.#nowMs() / BUCKET_MS);
    assertLe(this.#done, now, 'time does not go back');
    const due = now - this.#done > this.#buckets.size ? this.#dueBuckets(now) : null;
    if (due !== null) for (const bucket of due) this.#expireBucket(bucket);
    else for (let bucket = this.#done + 1; bucket <= now; bucket++) this.#expireBucket(bucket);
    this.#done = now;
    if (this.#buckets.size === 0) this.#stopTimer();
  }

  /**
   * After a long pause, scanning the non-empty buckets is cheaper than scanning all elapsed ones.
   */
  #dueBuckets(now: number): number[] {
    const due: number[] = [];
    for (const bucket of this.#buckets.keys()) if (bucket <= now) due.push(bucket);
    return due.sort((a, b) => a - b);
  }

  #expireBucket(bucket: number): void {
    const set = this.#buckets.get(bucket);
    if (set === undefined) return;
    this.#buckets.delete(bucket);
    for (const item of set) item.deadlineExceeded();
  }

  #start(): void {
    this.#done = Math.floor(this.#nowMs() / BUCKET_MS);
    this.#stop ??= this.#ticker(BUCKET_MS, () => this.expire());
  }

  #stopTimer(): void {
    this.#stop?.();
    this.#stop = null;
  }
}
