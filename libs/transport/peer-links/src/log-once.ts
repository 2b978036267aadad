/**
 * Logs each distinct cause once, so that repeated failures do not flood the log. The set of causes
 * is cleared when it reaches `CAUSES_MAX`.
 */
import type { LogFields, LogLevel, Probe } from '@conclave/base';

const CAUSES_MAX = 1_024;

export class LogOnce {
  readonly #probe: Probe;
  readonly #logged = new Set<string>();

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  log(cause: string, level: LogLevel, message: string, fields: LogFields): void {
    if (this.#logged.has(cause)) return;
    if (this.#logged.size >= CAUSES_MAX) this.#logged.clear();
    this.#logged.add(cause);
    this.#probe.log(level, message, fields);
  }

  /** Allows every cause to be logged again. */
  reset(): void {
    this.#logged.clear();
  }
}
