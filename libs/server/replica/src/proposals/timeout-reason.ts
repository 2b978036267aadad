import type { Leadership } from '../leadership/leadership.js';
import type { ReplicaErrorCode, ReplicaView } from '../types.js';

type ClusterView = Pick<ReplicaView, 'electionMs' | 'isConnected' | 'machine'>;

/** Returns the most likely reason why a proposal made at `startMs` timed out. */
export function timeoutReason(
  replica: ClusterView,
  leadership: Leadership,
  startMs: number,
): ReplicaErrorCode {
  const { leaderId, isLeader, sinceMs } = leadership;
  const lostMs = sinceMs - 2 * replica.electionMs;
  if (startMs > lostMs && startMs < sinceMs) return 'timeout-leader-failed';
  if (leaderId === 0n) return 'timeout-connection-lost';
  if (!isLeader) return replica.isConnected(leaderId) ? 'timeout' : 'timeout-connection-lost';
  const voters = replica.machine.members.filter((member) => !member.isLearner);
  const connected = voters.filter(({ id }) => replica.isConnected(id)).length;
  return connected > voters.length >> 1 ? 'timeout' : 'timeout-connection-lost';
}
