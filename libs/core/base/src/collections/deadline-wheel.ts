/** Tracks the deadlines of calls with one system timer, which runs only while there are any. */
import { type Timer, TimerWheel } from './timer-wheel.js';

const BUCKET_MS = 10;
/** About 32 years. Longer timeouts are clamped. */
const TIMEOUT_MS_MAX = 1e12;

/**
 * Runs `task` every `ms` until the returned function is called. Must not keep the process alive.
 */
export type Ticker = (ms: number, task: () => void) => () => void;

export class DeadlineWheel {
  readonly #wheel = new TimerWheel(BUCKET_MS, 0);
  readonly #nowMs: () => number;
  readonly #ticker: Ticker;
  #stop: (() => void) | null = null;

  constructor(nowMs: () => number, ticker: Ticker) {
    this.#nowMs = nowMs;
    this.#ticker = ticker;
  }

  add(item: Timer, timeoutMs: number): void {
    this.#wheel.set(item, this.#nowMs() + Math.min(timeoutMs, TIMEOUT_MS_MAX));
    this.#stop ??= this.#ticker(BUCKET_MS, () => this.expire());
  }

  remove(item: Timer): void {
    this.#wheel.clear(item);
    this.#stopIfEmpty();
  }

  /** Fires the items whose deadlines have passed. */
  expire(): void {
    this.#wheel.advance(this.#nowMs());
    this.#stopIfEmpty();
  }

  #stopIfEmpty(): void {
    if (!this.#wheel.isEmpty) return;
    this.#stop?.();
    this.#stop = null;
  }
}
