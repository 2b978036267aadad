import { Backoff, type LogLevel, type Probe } from '@conclave/base';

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
export class TaskBackoff extends Backoff {
  readonly #options: BackoffOptions;
  readonly #probe: Probe;
  #loggedMs = 0;

  constructor(options: BackoffOptions, probe: Probe) {
    super(options.delayMsMin, options.delayMsMax);
    this.#options = options;
    this.#probe = probe;
  }

  failed(nowMs: number, error: string): void {
    this.start(nowMs);
    if (this.failures > 1 && nowMs - this.#loggedMs < LOG_INTERVAL_MS) return;
    this.#loggedMs = nowMs;
    this.#probe.log(this.#options.level, this.#options.message, { error });
  }
}
