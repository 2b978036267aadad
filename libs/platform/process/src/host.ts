/** The real clock and scheduler, and the start-up log line that every server writes. */
import type { Clock, Probe, Scheduler } from '@conclave/base';
import { SliceScheduler } from './slice-scheduler.js';

export const SYSTEM_CLOCK: Clock = {
  monotonicMs: () => performance.now(),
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
