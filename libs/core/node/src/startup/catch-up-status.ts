/** Reports to the service manager why a member that has opened its data does not serve clients yet. */
import { hexId } from '@conclave/base';
import { notifyStatus } from '@conclave/process';
import type { Replica } from '@conclave/replica';

const INTERVAL_MS = 500;

/** Reports until the returned function is called. */
export function reportCatchUp(replica: Replica, ownId: bigint): () => void {
  const timer = setInterval(() => notifyStatus(describeWait(replica, ownId)), INTERVAL_MS);
  timer.unref();
  return () => clearInterval(timer);
}

function describeWait(replica: Replica, ownId: bigint): string {
  const { leaderId, machine, appliedIndex } = replica;
  if (replica.published) return 'waiting to enable authentication';
  if (leaderId !== 0n)
    return `catching up with leader ${hexId(leaderId)}; applied index: ${appliedIndex}`;
  const missing = machine.members
    .filter(({ id, isLearner }) => id !== ownId && !isLearner && !replica.isConnected(id))
    .map(({ name, peerURLs }) => `${name} ${peerURLs.join()}`.trim());
  const detail =
    missing.length === 0 ? 'no leader is known' : `not connected to ${missing.join(', ')}`;
  return `waiting for a quorum; ${detail}`;
}
