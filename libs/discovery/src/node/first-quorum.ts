/**
 * Explains the wait of a new cluster whose initial members have never formed a quorum. Without
 * `--auto-join`, a member creates its data as soon as it knows the others, even if they are dead.
 */
import { type Probe, quorumOf } from '@conclave/base';
import type { Bootstrap } from '@conclave/node';
import type { Replica } from '@conclave/replica';

const REPORT_MS = 10_000;

const NEW_CONFIGURATION: Readonly<Record<Bootstrap['type'], string>> = {
  static: 'an --initial-cluster that omits the lost ones',
  srv: 'SRV records that omit the lost ones',
  v2: 'a new discovery token',
  v3: 'a new discovery token',
};

/** Returns a function that stops watching. */
export function watchFirstQuorum(replica: Replica, { type }: Bootstrap, probe: Probe): () => void {
  const report = (): void => {
    const { members, store } = replica.machine;
    const hasRun = store.revision > 1 || members.some(({ clientURLs }) => clientURLs.length > 0);
    const absent = members.filter(({ id }) => id !== replica.memberId && !replica.isConnected(id));
    if (
      hasRun ||
      replica.leaderId !== 0n ||
      members.length - absent.length >= quorumOf(members.length)
    )
      return;
    if (absent.length === 0) return;
    const urls = absent.map(({ peerURLs }) => peerURLs.join());
    probe.log('warn', 'waiting for a quorum of the initial members', {
      reason: `not connected to ${urls.join(' and ')}`,
      advice:
        'start those members, or see why connections to them fail. If this is a new cluster and they are permanently lost, ' +
        `stop the other members, move their data aside, and start them with ${NEW_CONFIGURATION[type]}`,
    });
  };
  const timer = setInterval(report, REPORT_MS).unref();
  return () => clearInterval(timer);
}
