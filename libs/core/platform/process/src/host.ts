/** The real clock and scheduler, and the start-up log line that every server writes. */
import { type Clock, Fifo, type Probe, type Scheduler } from '@conclave/base';

/** No further slice starts once an iteration's budget is spent. At least one slice always runs. */
const BUDGET_MS_MIN = 0.25;
const BUDGET_MS_MAX = 10;
/** The budget as a fraction of the time that the rest of the iteration took. */
const BUDGET_SHARE = 0.5;

/**
 * Shares the event loop between requests and background jobs.
 *
 * A write needs several event-loop iterations, so its latency is a multiple of their length. All
 * background jobs therefore take turns within one time budget per iteration, however many there
 * are. The budget grows with the time that other work takes, so requests cannot starve the jobs.
 */
export class SliceScheduler implements Scheduler {
  readonly yieldTo: (task: () => void) => void;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #slices = new Fifo<() => void>();
  #isScheduled = false;
  #scheduledMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, yieldTo: (task: () => void) => void) {
    this.#clock = clock;
    this.yieldTo = yieldTo;
  }

  background(slice: () => void): void {
    this.#slices.push(slice);
    if (!this.#isScheduled) this.#schedule();
  }

  #schedule(): void {
    this.#isScheduled = true;
    this.#scheduledMs = this.#clock.monotonicMs();
    this.yieldTo(this.#run);
  }

  readonly #run = (): void => {
    const startMs = this.#clock.monotonicMs();
    const shareMs = (startMs - this.#scheduledMs) * BUDGET_SHARE;
    const endMs = startMs + Math.min(BUDGET_MS_MAX, Math.max(BUDGET_MS_MIN, shareMs));
    // A slice that is queued during this run belongs to a later iteration.
    for (let left = this.#slices.length; left > 0; left--) {
      this.#slices.shift()?.();
      if (this.#clock.monotonicMs() >= endMs) break;
    }
    this.#isScheduled = false;
    if (this.#slices.length > 0) this.#schedule();
  };
}

export const SYSTEM_CLOCK: Clock = {
  monotonicMs: () => performance.now(),
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  idleMs: () => performance.nodeTiming.idleTime,
  wallMs: () => Date.now(),
};

export const SYSTEM_SCHEDULER: Scheduler = new SliceScheduler(
  SYSTEM_CLOCK,
  (task) => void setImmediate(task),
);

/** Logs that a listener is bound, with etcd's messages. etcd omits the scheme from the address. */
export function logListening(
  probe: Probe,
  traffic: 'peer' | 'metrics' | 'grpc+http' | 'grpc' | 'http',
  url: string,
): void {
  const address = url.replace(/^\w+:\/\//, '');
  if (traffic === 'peer') probe.log('info', 'serving peer traffic', { address });
  else if (traffic === 'metrics') probe.log('info', 'serving metrics', { address });
  else probe.log('info', 'serving client traffic', { traffic, address });
}
