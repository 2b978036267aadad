/** The findings that follow from the copies of the data. */
import { escapeText } from '@conclave/base';
import {
  type Situation,
  type Survey,
  forkedMembers,
  hasQuorumWithout,
  isMemberCopy,
  nameOf,
  situationOf,
  strayDirectories,
} from '@conclave/recovery';
import { forkFinding, noQuorumFinding } from '../check-quorum.js';
import type { Finding } from '../facts.js';

const OBSTACLE_LENGTH_MAX = 2_000;

/** Reports the members that have had no leader since they restarted with other TLS settings. */
function tlsFindings({ copies }: Situation): Finding[] {
  return copies.filter(isMemberCopy).flatMap(({ label, hasLeader, tlsObstacle }): Finding[] => {
    if (hasLeader || tlsObstacle === undefined) return [];
    return [
      {
        level: 'trouble',
        code: 'tls-changed',
        what: `${label} has no leader after a change of its TLS settings`,
        why: 'the member serves no clients, and members that it cannot reach may still be running',
        cure: escapeText(tlsObstacle.slice(0, OBSTACLE_LENGTH_MAX)),
      },
    ];
  });
}

function addressFindings({ copies }: Situation): Finding[] {
  return copies.filter(isMemberCopy).flatMap(({ label, hasLeader, lostAddress }): Finding[] => {
    if (hasLeader || lostAddress === undefined) return [];
    const { reason, advice } = lostAddress;
    return [
      {
        level: 'trouble',
        code: 'address-changed',
        what: `${label} has no leader, and no longer has its peer address: ${escapeText(reason.slice(0, OBSTACLE_LENGTH_MAX))}`,
        why: 'the other members dial the registered address, which cannot be changed without a quorum',
        cure: escapeText(advice.slice(0, OBSTACLE_LENGTH_MAX)),
      },
    ];
  });
}

/** Reports the processes that run beside a cluster with a quorum, but are not its members. */
function outsiderFindings(
  { waiting = [] }: Survey,
  { copies, members, serving }: Situation,
): Finding[] {
  if (serving === undefined) return [];
  const led = copies.filter(isMemberCopy).filter(({ hasLeader }) => hasLeader);
  const rejected = led.flatMap(({ rejectedPeers = [] }) =>
    rejectedPeers.map((name) => escapeText(name)),
  );
  const waits = waiting.map(({ name }) => name);
  const names = [...new Set([...waits, ...rejected])].filter(
    (name) => !members.some((one) => nameOf(one) === name),
  );
  const common = {
    level: 'warning',
    code: 'not-joined',
    why: 'it is not a member, so it serves no clients and adds no fault tolerance',
  } as const;
  return names.sort().map((name) =>
    waits.includes(name)
      ? {
          ...common,
          what: `${name} is running, but is waiting to join`,
          cure: 'follow its reason in the note below, and the advice in its log',
        }
      : {
          ...common,
          what: `${name} keeps connecting with data from before a removal or a recovery, or of another cluster`,
          cure: 'stop it if it is retired; otherwise, let it rejoin. `recover rejoin` shows what that would lose, and names any risk to accept',
          rejoins: name,
        },
  );
}

/** The findings that do not depend on a client port. */
export function surveyFindings(survey: Survey): Finding[] {
  const situation = situationOf(survey);
  const { copies, voters, stopped, serving } = situation;
  const forked = [...forkedMembers(situation), ...strayDirectories(situation)].map(
    ({ label }) => label,
  );
  const isLost =
    serving === undefined &&
    voters.length > 0 &&
    copies.some(({ type }) => type === 'running') &&
    !hasQuorumWithout(situation, stopped);
  return [
    ...tlsFindings(situation),
    ...addressFindings(situation),
    ...(isLost ? [noQuorumFinding(voters.length, stopped.map(nameOf))] : []),
    ...(forked.length > 0 ? [forkFinding(forked)] : outsiderFindings(survey, situation)),
  ];
}
