/** Metrics of leader placement and slow members. */
import { DELAY_CAUSES } from '../commit-delay.js';
import { counter, gauge } from './metric-spec.js';

export const PLACEMENT_METRICS = [
  gauge('conclave_leader_priority', 'The --leader-priority of this member.'),
  counter(
    'conclave_leader_transfers_total',
    'Total number of leadership transfers that this member started.',
    { reason: ['requested', 'shutdown', 'slow-disk', 'slow-cpu', 'slow-network', 'priority'] },
  ),
  gauge(
    'conclave_disk_write_latency_seconds',
    'Median latency of the last 15 WAL writes, excluding event-loop delay, with a resolution of 10 ms.',
  ),
  gauge(
    'conclave_commit_delay_seconds',
    'The delay that this member would add to a write as the leader, apart from its usual distance to a quorum.',
    { cause: DELAY_CAUSES },
  ),
  gauge(
    'conclave_router_slow_members',
    'Number of members that this gateway avoids because their commit delay is much higher than that of others.',
  ),
];
