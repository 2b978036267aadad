import type { Probe } from '@conclave/base';
import type { ReplicaView } from '../types.js';

/** Updates the member's gauges. Called about ten times per second. */
export function reportGauges(probe: Probe, replica: ReplicaView, pendingProposals: number): void {
  probe.gauge('etcd_server_has_leader', replica.leaderId === 0n ? 0 : 1);
  probe.gauge('etcd_server_is_leader', replica.isLeader ? 1 : 0);
  probe.gauge('etcd_server_is_learner', replica.isLearner ? 1 : 0);
  probe.gauge('etcd_server_proposals_committed_total', replica.commitIndex);
  probe.gauge('etcd_server_proposals_applied_total', replica.appliedIndex);
  probe.gauge('etcd_server_proposals_pending', pendingProposals);
}

/** Logs etcd's warning for a slow log write. */
export function reportSlowSync(probe: Probe, tookMs: number, expectedMs: number): void {
  probe.log('warn', 'slow fdatasync', {
    took: `${(tookMs / 1_000).toFixed(3)}s`,
    'expected-duration': `${expectedMs / 1_000}s`,
  });
}

/** Logs that the leader's event loop stalled. Unlike in etcd, heartbeats do not wait for the disk. */
export function reportLateHeartbeat(
  probe: Probe,
  { machine }: ReplicaView,
  tickMs: number,
  stalledMs: number,
): void {
  // A single member sends no heartbeats.
  if (stalledMs === 0 || machine.members.length < 2) return;
  probe.count('etcd_server_heartbeat_send_failures_total');
  const why = 'took too long, leader is overloaded or its event loop was blocked';
  probe.log('warn', `leader failed to send out heartbeat on time; ${why}`, {
    caller: 'etcdserver/raft',
    'heartbeat-interval': `${tickMs}ms`,
    'expected-duration': `${2 * tickMs}ms`,
    'exceeded-duration': `${stalledMs.toFixed(3)}ms`,
  });
}
