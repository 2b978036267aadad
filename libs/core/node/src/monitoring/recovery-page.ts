/** Serves `/debug/recovery` on the client and peer ports. Only the latter is open without a quorum. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { sendBody } from '@conclave/client-endpoints';
import { type Member, acknowledgedIn } from '@conclave/member';
import {
  FORCE_RECORD,
  type LostAddress,
  RECOVERY_PATH,
  type RecoveryStatus,
  encodeJson,
} from '@conclave/recovery';
import type { Http1Handler } from '@conclave/sockets';
import { AlarmType } from '@conclave/wire';
import type { NodeConfig } from '../config/node-config.js';

/** Returns a function that serves the page, or returns false for any other request. */
export function recoveryPage(
  status: () => RecoveryStatus,
): (...call: Parameters<Http1Handler>) => boolean {
  return (request, response) => {
    if (request.method !== 'GET' || request.url !== RECOVERY_PATH) return false;
    request.resume();
    sendBody(response, 200, 'application/json', encodeJson(status()));
    return true;
  };
}

/** With authentication, anonymous clients receive no addresses or paths. Peers already have them. */
export function recoveryStatus(
  { name, autoJoin, initialCluster }: Pick<NodeConfig, 'name' | 'autoJoin' | 'initialCluster'>,
  { replica, watermarks, peerScheme, rejectedPeers, opened: { log, home } }: Member,
  port: 'client' | 'peer',
  lostAddress: LostAddress | undefined,
): RecoveryStatus {
  const { machine, clusterId, memberId, commitIndex } = replica;
  const isWithheld = port === 'client' && machine.auth.enabled;
  return {
    type: 'member',
    name,
    hasLeader: replica.leaderId !== 0n,
    clusterId,
    memberId,
    dataDir: isWithheld ? '' : home.path,
    lastIndex: log.lastIndex,
    lastTerm: log.term(log.lastIndex) ?? log.cut.term,
    commitIndex: Math.min(commitIndex, log.lastIndex),
    epochs: replica.timeline.epochs,
    clusterFeature: machine.feature,
    archiveId: machine.archive.archiveId,
    forkedPeers: replica.timeline.forks.map(({ peerId }) => peerId),
    acknowledged: acknowledgedIn(watermarks),
    members: machine.members.map((member) => ({
      id: member.id,
      name: member.name,
      isLearner: member.isLearner,
      peerURLs: isWithheld ? [] : member.peerURLs,
      clientURLs: isWithheld ? [] : member.clientURLs,
    })),
    corrupt: machine.alarms
      .filter(({ alarm }) => alarm === AlarmType.CORRUPT)
      .map((alarm) => alarm.memberId),
    rejectedPeers,
    unlistedURLs: (isWithheld ? [] : initialCluster)
      .filter((one) => machine.members.every((member) => member.name !== one.name))
      .flatMap(({ peerURLs }) => peerURLs),
    autoJoins: autoJoin !== null,
    tlsObstacle: peerScheme.obstacle ?? undefined,
    lostAddress: isWithheld ? undefined : lostAddress,
    hasForceRecord: existsSync(join(home.path, 'member', FORCE_RECORD)),
  };
}
