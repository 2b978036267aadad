import type { Leadership } from '../leadership/leadership.js';
import type { ReplicaErrorCode, ReplicaView } from '../types.js';

type Facts = Pick<ReplicaView, 'electionMs' | 'isConnected' | 'machine'>;

/** Returns the most likely reason why a proposal made at `startMs` timed out. */
export function timeoutReason(
  facts: Facts,
  leadership: Leadership,
  startMs: number,
): ReplicaErrorCode {
  const { leaderId, isLeader, sinceMs } = leadership;
  const lostMs = sinceMs - 2 * facts.electionMs;
  if (startMs > lostMs && startMs < sinceMs) return 'timeout-leader-failed';
  if (leaderId === 0n) return 'timeout-connection-lost';
  if (!isLeader) return facts.isConnected(leaderId) ? 'timeout' : 'timeout-connection-lost';
  const voters = facts.machine.members.filter((member) => !member.isLearner);
  const heard = voters.filter(({ id }) => facts.isConnected(id)).length;
  return heard > voters.length >> 1 ? 'timeout' : 'timeout-connection-lost';
}
