import type { LogLevel, Probe } from '@conclave/base';

/** A task that keeps failing is logged this often. */
const LOG_INTERVAL_MS = 60_000;

export interface BackoffOptions {
  readonly delayMsMin: number;
  readonly delayMsMax: number;
  /** The log line for a failure. */
  readonly level: LogLevel;
  readonly message: string;
}

/** Delays the retries of a failing task, and limits its log lines. */
export class Backoff {
  /** The monotonic time before which the task must not start. */
  notBeforeMs = 0;
  readonly #options: BackoffOptions;
  readonly #probe: Probe;
  #delayMs = 0;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(options: BackoffOptions, probe: Probe) {
    this.#options = options;
    this.#probe = probe;
  }

  get isFailing(): boolean {
    return this.#delayMs > 0;
  }

  failed(nowMs: number, error: string): void {
    const { delayMsMin, delayMsMax, level, message } = this.#options;
    this.#delayMs = Math.min(Math.max(delayMsMin, 2 * this.#delayMs), delayMsMax);
    this.notBeforeMs = nowMs + this.#delayMs;
    if (nowMs - this.#loggedMs < LOG_INTERVAL_MS) return;
    this.#loggedMs = nowMs;
    this.#probe.log(level, message, { error });
  }

  reset(): void {
    this.notBeforeMs = 0;
    this.#delayMs = 0;
    this.#loggedMs = Number.NEGATIVE_INFINITY;
  }
}
