import type { Clock, Probe } from '@conclave/base';

const REPEAT_MS = 10_000;
/** Short waits are normal, so only a longer one is a warning. */
const WARNING_AFTER_MS = 10_000;

/** Logs why a member waits: whenever the reason changes, and periodically while it does not. */
export class WaitLog {
  readonly #clock: Clock;
  readonly #probe: Probe;
  #reason = '';
  #firstMs: number | null = null;
  #loggedMs = 0;

  constructor(clock: Clock, probe: Probe) {
    this.#clock = clock;
    this.#probe = probe;
  }

  report(message: string, reason: string, isUrgent = false, advice?: string): void {
    const nowMs = this.#clock.monotonicMs();
    this.#firstMs ??= nowMs;
    if (reason === this.#reason && nowMs - this.#loggedMs < REPEAT_MS) return;
    this.#reason = reason;
    this.#loggedMs = nowMs;
    const level = !isUrgent && nowMs - this.#firstMs < WARNING_AFTER_MS ? 'info' : 'warn';
    this.#probe.log(level, message, advice === undefined ? { reason } : { reason, advice });
  }
}
