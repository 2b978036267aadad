import type { Clock, Probe } from '@conclave/base';
import { PollLoop, type PollableMember } from '@conclave/member';
import { StallReporter } from './monitoring/stall-report.js';

/**
 * Creates the timer that drives the member. The timer only schedules an immediate, because Node
 * runs timers before it reads sockets. After a stall, a tick straight from the timer would count
 * heartbeats as missed that are waiting in a socket buffer.
 */
export function heartbeat(
  member: PollableMember,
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
  return new PollLoop(member, { clock, after }, (lateMs, nowMs) => stalls.record(lateMs, nowMs));
}
