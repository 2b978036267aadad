/**
 * Reports event-loop delay. The largest delay of each second is recorded as a metric. Short delays
 * are normal on a busy machine, so only those that cause missed heartbeats are logged: the first
 * immediately, and then at most one summary every ten seconds.
 */
import type { Probe } from '@conclave/base';

const SAMPLE_MS = 1_000;
const LOG_INTERVAL_MS = 10_000;
/** A delay of this many heartbeat intervals starts to risk an election. */
const HEARTBEATS = 2;

export class StallReporter {
  readonly #thresholdMs: number;
  readonly #probe: Probe;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #worstMs = 0;
  #times = 0;
  #sampledMs = Number.NEGATIVE_INFINITY;
  #sampleMs = 0;

  constructor(heartbeatMs: number, probe: Probe) {
    this.#thresholdMs = HEARTBEATS * heartbeatMs;
    this.#probe = probe;
  }

  /**
   * Records a tick that ran `lateMs` late. Call it on every tick, because it also logs pending
   * summaries.
   */
  record(lateMs: number, nowMs: number): void {
    this.#sampleMs = Math.max(this.#sampleMs, lateMs);
    if (nowMs - this.#sampledMs >= SAMPLE_MS) {
      this.#probe.observe('conclave_event_loop_delay_seconds', this.#sampleMs / 1_000);
      this.#sampledMs = nowMs;
      this.#sampleMs = 0;
    }
    if (lateMs > this.#thresholdMs) {
      this.#times++;
      this.#worstMs = Math.max(this.#worstMs, lateMs);
    }
    if (this.#times === 0 || nowMs - this.#loggedMs < LOG_INTERVAL_MS) return;
    const took = `${this.#worstMs.toFixed(0)}ms`;
    this.#probe.log('warn', 'event loop was blocked', { took, times: this.#times });
    this.#loggedMs = nowMs;
    this.#worstMs = 0;
    this.#times = 0;
  }
}
