/** An `InputScheduler` for the event loop of this process. */
import { type Probe, UNCOUNTED_REQUESTS } from '@conclave/base';
import { InputScheduler } from '@conclave/overload';

/** The servers of one set of client ports share an instance. Each other port has its own. */
export function createInputScheduler(probe: Probe, memory = UNCOUNTED_REQUESTS): InputScheduler {
  return new InputScheduler({
    probe,
    memory,
    clock: { monotonicMs: () => performance.now(), idleMs: () => performance.nodeTiming.idleTime },
    scheduler: { yieldTo: (task) => void setImmediate(task) },
    after: (ms, task) => void setTimeout(task, ms).unref(),
  });
}
