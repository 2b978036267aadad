import type { Clock, Probe } from '@conclave/base';
import { Pulse, type PulseMember } from '@conclave/member';
import { StallReport } from './monitoring/stall-report.js';

/**
 * Creates the timer that drives the member. The timer only schedules an immediate, because Node
 * runs timers before it reads sockets. After a stall, a tick straight from the timer would count
 * heartbeats as missed that are waiting in a socket buffer.
 */
export function heartbeat(
  member: PulseMember,
  heartbeatMs: number,
  { clock, probe }: { readonly clock: Clock; readonly probe: Probe },
): Pulse {
  const stalls = new StallReport(heartbeatMs, probe);
  const after = (ms: number, task: () => void): (() => void) => {
    let immediate: NodeJS.Immediate | null = null;
    const ask = (): void => void (immediate = setImmediate(task));
    const timer = ms > 0 ? setTimeout(ask, ms) : null;
    if (timer === null) ask();
    return () => {
      if (immediate !== null) clearImmediate(immediate);
      else if (timer !== null) clearTimeout(timer);
    };
  };
  return new Pulse(member, { clock, after }, (lateMs, nowMs) => stalls.turn(lateMs, nowMs));
}
