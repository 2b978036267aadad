/** `conclavectl recover` on a simulated machine: the production assessment, and the production request. */
import {
  type ArchiveCopy,
  type RecoveryAction,
  type Risk,
  assessRecovery,
  createdWith,
  encodeRecoveryRequest,
  readJoinRecord,
} from '@conclave/recovery';
import type { TimelineNode } from '../timeline-tree.js';
import type { Server } from '../server.js';
import type { World } from '../world.js';
import { directoryOf, surveyOf } from './survey.js';
import { failSafety } from '../../../failure.js';

export interface RecoverCommand {
  readonly action: RecoveryAction;
  readonly accepted: readonly Risk[];
  /** The latest point of the backup, if there is one. */
  readonly archive: ArchiveCopy | null;
}

/** Adds the member's state to `givenUp` if the command reports that some of it is lost. */
export function runRecover(
  world: World,
  server: Server,
  { action, accepted, archive }: RecoverCommand,
  givenUp: TimelineNode[],
): 'prepared' | 'needless' | 'refused' | 'other-members' {
  const { name, advertisePeerURLs: peerURLs } = server.flags;
  const own = directoryOf(server);
  if (action === 'continue' && own === null) return 'refused';
  const { home, joinRecord } = server.image();
  const label = archive && `${archive.url} ${archive.lastIndex}`;
  const point = action === 'restore' && label !== null ? { label, value: label } : null;
  const isRepeated =
    own !== null && createdWith(readJoinRecord({ read: () => joinRecord })) === label;
  const { bootstrap, initialCluster } = server.deployment;
  const members = bootstrap === 'static' ? (server.listed ?? initialCluster) : undefined;
  const { objections, loses, target } = assessRecovery({
    action,
    survey: surveyOf(world, archive),
    name,
    peerURLs,
    own: own ?? 'empty',
    source: { isLatest: true, point: archive, isRepeated, members },
  });
  const open = objections.filter(({ risk }) => !accepted.includes(risk));
  for (const { risk, text } of open) {
    world.coverage.count(`recover ${action} objects: ${risk}`);
    world.trace.note(server.host.name, `recover ${action}: ${text}`);
  }
  if (open.length === 1 && open[0]?.risk === 'other-members') return 'other-members';
  if (open.length > 0) return open.some(({ isNeedless }) => isNeedless) ? 'needless' : 'refused';
  if (action === 'rejoin' && loses.length > 0) givenUp.push(server.node);
  const write = server.node.lastAcknowledged();
  const joined = world.members.find(({ host }) => host.name === target?.label);
  if (loses.length === 0 && write !== null && joined?.node.isForkOf(write))
    failSafety('I59', `recover ${action} reports no loss on ${name}, but loses ${write.write}`);
  const hasLeader = server.member !== null && server.member.replica.leaderId !== 0n;
  const last = own && !hasLeader ? { index: own.lastIndex, term: own.lastTerm } : null;
  server.request = encodeRecoveryRequest({
    action,
    name,
    peerURLs,
    createdMs: Math.floor(server.host.clock.wallMs()),
    data: home.identity && { incarnation: home.identity.incarnation, last },
    accepted,
    members: (target?.members ?? server.flags.initialCluster).filter(
      (one) => !one.peerURLs.includes(server.url),
    ),
    revisionGap: 'on',
    skipEntry: '',
    point,
  });
  return 'prepared';
}
