/**
 * Decides how a member with `--auto-join` and without usable data starts (ADR 20): it creates a
 * cluster together with the other initial members, or requests its admission from a leader.
 */
import { hexId } from '@conclave/base';
import type { KnownPeer } from '../formats/identities.js';
import {
  type ContactReply,
  type MemberStatus,
  describeReply,
  statusesOf,
  wait,
} from '../formats/join-messages.js';
import type { UnusableData } from '../formats/join-record.js';
import { bootstrapAdvice } from './bootstrap-advice.js';
import { consent, decideBootstrap, followDecision } from './decide-bootstrap.js';
import { predatesRestore, waitForRestores } from './decide-restore.js';
import { checkOlderLeader } from './decide-upgrade.js';
import { type StartFacts, isUnknown } from './facts.js';
import { findPredecessor, sharesUrl, stillRunning } from './join-rule.js';
import { type Decision, observe, refuse, waitToJoin } from './plan.js';

/** Longer than a server takes to reboot. `--replace-dead-after` overrides it. */
const REBOOT_MS = 900_000;
/** A member that has lost its data is removed, and added again within this time. */
const REPAIR_MS = 5_000;
const LIST_A_MEMBER =
  'if the cluster runs only at other addresses, add one of its members to --initial-cluster and restart this member';
const CANCEL_REJOIN =
  'this is an initial member of a new cluster; if that cluster needs its vote, run `conclavectl recover cancel` and restart this member';
const CANCEL_IF_NEW =
  'if the cluster has never run, run `conclavectl recover cancel` and restart this member';

export function decideAutoJoin(facts: StartFacts, unusable: UnusableData | null): Decision {
  const { configured, contacts, flags } = facts;
  if (configured === undefined) return observe('configured');
  if (contacts === undefined) return observe('contacts');
  const followed = unusable === null ? followDecision(facts) : null;
  if (followed !== null && flags.request?.action !== 'rejoin') return followed;
  const plan = decideWithoutDecision(facts, configured, contacts, unusable);
  return followed !== null && plan.type === 'wait' ? { ...plan, advice: CANCEL_REJOIN } : plan;
}

function decideWithoutDecision(
  facts: StartFacts,
  configured: NonNullable<StartFacts['configured']>,
  contacts: readonly ContactReply[],
  unusable: UnusableData | null,
): Decision {
  const { namedClusters } = facts;
  const replies = contacts.map((contact) => {
    const { reply } = contact;
    if (reply.type !== 'member' || namedClusters.includes(reply.clusterId)) return contact;
    const cluster = `cluster ${hexId(reply.clusterId)}`;
    const reason = `it belongs to ${cluster}, which this member's configuration does not name`;
    return { ...contact, reply: wait(reason) };
  });
  const previous = replies.filter(
    ({ reply }) => reply.type === 'member' && predatesRestore(facts.flags, reply),
  );
  if (previous.length > 0) return waitForRestores(previous.flatMap(({ peerURLs }) => peerURLs));
  if (statusesOf(replies).length > 0) return decideAdmission(facts, replies, unusable);
  if (isUnknown(configured)) return waitToJoin(`discovery failed: ${configured.unknown}`);
  if (facts.backups === undefined) return observe('backups');
  const own = consent(facts, unusable);
  const plan =
    typeof own === 'string'
      ? waitToJoin(`cannot bootstrap, because ${own}; ${findLeader(replies, own) as string}`)
      : decideBootstrap(facts, own, configured.members, replies);
  if (plan.type !== 'wait') return plan;
  if (unusable !== null || facts.flags.onlyJoins) {
    const advice = (configured.source ?? 'flags') === 'flags' ? [LIST_A_MEMBER] : [];
    const blocksBootstrap = replies.every(({ reply }) => reply.type === 'empty');
    if (facts.flags.request?.action === 'rejoin' && blocksBootstrap) advice.push(CANCEL_IF_NEW);
    return advice.length === 0 ? plan : { ...plan, advice: advice.join('; ') };
  }
  const advice = bootstrapAdvice(facts, configured, replies, typeof own !== 'string');
  return advice === null ? plan : { ...plan, advice };
}

function decideAdmission(
  facts: StartFacts,
  replies: readonly ContactReply[],
  replaced: UnusableData | null,
): Decision {
  const { flags, hasApplied, survivors } = facts;
  const self = { name: flags.name, peerURLs: flags.advertisePeerURLs };
  const queried = replies.flatMap(({ peerURLs }) => peerURLs);
  if (!survivors.every((urls) => sharesUrl(urls, queried))) {
    return waitToJoin('checking which other members are running');
  }
  const leader = findLeader(replies);
  if (typeof leader === 'string') return waitToJoin(leader);
  const mismatch = leader.isOlderRelease ? checkOlderLeader(facts, leader.clusterId) : null;
  if (mismatch !== null) return mismatch;
  // With a successor at these URLs, the directory is a copy from before a replacement.
  const hasSuccessor = leader.members.some(({ peerURLs }) => sharesUrl(peerURLs, self.peerURLs));
  const isAwaited = flags.standby && leader.awaitsStandby === true;
  const mayReturn =
    hasSuccessor || isAwaited || hasApplied || flags.autoJoin?.rejoinsAfterRemoval === true;
  if (replaced?.cause === 'removed' && !mayReturn) return refuse(replaced.message, 'removed');
  for (const { peerURLs, reply } of replies) {
    if (reply.type !== 'unsupported') continue;
    if (!leader.members.some((member) => sharesUrl(member.peerURLs, peerURLs))) continue;
    return waitToJoin(
      `every member must have --auto-join; ${peerURLs.join()}: ${describeReply(reply)}`,
    );
  }
  const predecessor = findPredecessor(leader.members, self);
  if (typeof predecessor === 'string') return waitToJoin(predecessor);
  if (flags.standby && predecessor?.isPermanentLearner === false) {
    return waitToJoin(
      `a standby does not replace voting member ${hexId(predecessor.id)}, which has the same name or ` +
        'peer URL; use another --name, or remove --standby',
    );
  }
  // The leader checks only its own connection, which a partition may have cut.
  const seesPredecessor = ({ memberId, members }: MemberStatus): boolean =>
    memberId === predecessor?.id || members.some((m) => m.id === predecessor?.id && m.isConnected);
  if (predecessor !== null && statusesOf(replies).some(seesPredecessor)) {
    return waitToJoin(stillRunning(predecessor));
  }
  const duplicate = checkDuplicateName(facts, predecessor);
  if (duplicate !== null) return waitToJoin(duplicate);
  const request = `requesting admission to cluster ${hexId(leader.clusterId)}`;
  const reason = `${replaced?.message ?? `${flags.dataDir} is empty`}; ${request}`;
  return { type: replaced === null ? 'join' : 'replace', leader, predecessor, replaced, reason };
}

/** Returns why this process must not yet take a name that another host has used while it waited. */
function checkDuplicateName(
  { flags, joinRecord, namesakeAbsentMs, hasApplied }: StartFacts,
  predecessor: KnownPeer | null,
): string | null {
  if (joinRecord?.duplicateName !== flags.name) return null;
  if (predecessor === null) {
    const isFree = hasApplied || namesakeAbsentMs >= REPAIR_MS;
    return isFree ? null : 'checking that the removed member of the same name does not rejoin';
  }
  const limitMs = flags.autoJoin?.replaceDeadMs || REBOOT_MS;
  const { id, peerURLs } = predecessor;
  if (namesakeAbsentMs >= limitMs || sharesUrl(peerURLs, flags.advertisePeerURLs)) return null;
  return (
    `member ${hexId(id)} at ${peerURLs.join()} has the same name and may only be restarting, because ` +
    `it was running while this member waited; it is replaced after ${limitMs / 1_000} s without a ` +
    `connection. To replace it now, run \`conclavectl member remove ${hexId(id)}\`; ` +
    'to keep it, use another --name'
  );
}

/** Returns the status of the leader, or the reason why there is none. That does not repeat `ownReason`. */
export function findLeader(
  replies: readonly ContactReply[],
  ownReason?: string,
): MemberStatus | string {
  const statuses = statusesOf(replies);
  const clusters = [...new Set(statuses.map(({ clusterId }) => hexId(clusterId)))];
  if (clusters.length > 1) {
    return `the peers belong to different clusters (${clusters.join(', ')}); stop the members of the wrong one`;
  }
  const leaders = statuses.filter(({ isLeader, members }) => isLeader && members.length > 0);
  const [leader] = leaders;
  // A deposed leader steps down soon. Otherwise, the cluster has forked.
  if (leaders.some(({ memberId }) => memberId !== leader?.memberId)) {
    return 'several members are leaders; if this persists, run `conclavectl doctor` with all endpoints';
  }
  if (leader !== undefined) return leader;
  const details = replies.flatMap(({ peerURLs, reply }) => {
    if (reply.type === 'member') return [];
    const reason = reply.type === 'empty' ? 'it has no data' : describeReply(reply);
    return `; ${peerURLs.join()}: ${reason === ownReason ? 'it waits for the same reason as this member' : reason}`;
  });
  const problem =
    clusters.length === 0
      ? 'no running member was found'
      : `cluster ${clusters.join()} exists, but has no reachable leader, and membership cannot change without a quorum`;
  return problem + details.join('');
}
