/** Metrics of leader placement and slow disks. */
import { counter, gauge } from './metric-spec.js';

export const PLACEMENT_METRICS = [
  gauge('conclave_leader_priority', 'The --leader-priority of this member.'),
  counter(
    'conclave_leader_transfers_total',
    'Total number of leadership transfers that this member started.',
    { reason: ['requested', 'shutdown', 'slow-disk', 'priority'] },
  ),
  gauge(
    'conclave_disk_write_latency_seconds',
    'Median latency of the last 15 WAL writes, excluding event-loop delay, with a resolution of 10 ms.',
  ),
  gauge(
    'conclave_router_slow_members',
    'Number of members that this gateway avoids because their disks are slow.',
  ),
];
