import { type Clock, type Probe, PollLoop, type Pollable } from '@conclave/base';

/**
 * Creates the timer that drives a server and measures its event-loop delay.
 *
 * The timer only schedules an immediate, because Node
 * runs timers before it reads sockets. After a stall, a tick straight from the timer would count
 * heartbeats as missed that are waiting in a socket buffer.
 */
export function heartbeat(
  server: Pollable,
  heartbeatMs: number,
  { clock, probe }: { readonly clock: Clock; readonly probe: Probe },
): PollLoop {
  const stalls = new StallReporter(heartbeatMs, probe);
  const after = (ms: number, task: () => void): (() => void) => {
    let immediate: NodeJS.Immediate | null = null;
    const schedule = (): void => void (immediate = setImmediate(task));
    const timer = ms > 0 ? setTimeout(schedule, ms) : null;
    if (timer === null) schedule();
    return () => {
      if (immediate !== null) clearImmediate(immediate);
      else if (timer !== null) clearTimeout(timer);
    };
  };
  return new PollLoop(server, { clock, after }, (lateMs, nowMs) => stalls.record(lateMs, nowMs));
}

const SAMPLE_MS = 1_000;
const LOG_INTERVAL_MS = 10_000;
/** A delay of this many heartbeat intervals starts to risk an election. */
const HEARTBEATS = 2;

/**
 * Reports event-loop delay. The largest delay of each second is recorded as a metric. Short delays
 * are normal on a busy machine, so only those that cause missed heartbeats are logged: the first
 * immediately, and then at most one summary every ten seconds.
 */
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
