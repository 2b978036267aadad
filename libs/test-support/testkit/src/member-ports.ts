/** Ports for a member whose peers run in the same process. Backups are not supported. */
import type { MemberPorts } from '@conclave/member';
import type { LocalNetwork } from './local-network.js';

type Given = 'clock' | 'scheduler' | 'probe' | 'random' | 'peerFiles' | 'known' | 'fatal';

export function localPorts(
  id: bigint,
  network: LocalNetwork,
  given: Pick<MemberPorts, Given>,
): MemberPorts {
  const never = (): never => {
    throw new Error('not supported by localPorts');
  };
  return {
    ...given,
    network: (side) => network.join(id, side),
    // Snapshots are not rate limited.
    later: (task) => given.scheduler.yieldTo(task),
    configuredMembers: [],
    seeds: [],
    fetchMembers: (_urls, done) => done('localPorts cannot fetch the member list', null),
    requestHashes: (_revision, done) => done([]),
    sha256: never,
    newBackupId: never,
    newMemberId: never,
    removed: () => undefined,
  };
}
