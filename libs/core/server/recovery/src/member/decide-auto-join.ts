/**
 * Decides how a member with `--auto-join` and without usable data starts (ADR 20): it creates a
 * cluster together with the other initial members, or requests its admission from a leader.
 *
 * Invariant: a bootstrap decision lists only incarnations that were all without data at the same
 * moment. No vote or entry from before that moment survives on them, and a directory that is wiped
 * later has another incarnation.
 */
import { crc32c, encodeUtf8, hexId } from '@conclave/base';
import type { KnownPeer } from '../formats/identities.js';
import {
  type BootstrapDecision,
  type ContactReply,
  type EmptyStatus,
  type InitialIncarnation,
  type JoinReply,
  type MemberStatus,
  describeReply,
  wait,
} from '../formats/join-messages.js';
import type { UnusableData } from '../formats/join-record.js';
import { isProblem } from './backup-facts.js';
import { bootstrapAdvice } from './bootstrap-advice.js';
import { chooseSource, newCluster } from './choose-source.js';
import { predatesRestore, restoreFlags, waitForRestores } from './decide-restore.js';
import { checkOlderLeader } from './decide-upgrade.js';
import { NO_RESPONSE, type StartFacts, type StartFlags, isUnknown } from './facts.js';
import { findPredecessor, sharesUrl, stillRunning } from './join-rule.js';
import { type Decision, observe, refuse, waitToJoin, warn } from './plan.js';

/**
 * Long enough to receive the announcement of a member that the configuration omits, and for a running
 * cluster to publish to a discovery token that was recreated.
 */
const ANNOUNCEMENT_WAIT_MS = 3_000;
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
  const reported = contacts.map(({ reply }) => ('decision' in reply ? reply.decision : null));
  for (const decision of unusable === null ? [storedDecision(facts), ...reported] : []) {
    const own = decision && ownEntry(facts, decision);
    if (!own || wasRemoved(contacts, decision.clusterId, own.id)) continue;
    if (flags.request?.action !== 'rejoin') return follow(flags, decision, own.id);
    const plan = decideWithoutDecision(facts, configured, contacts, unusable);
    return plan.type === 'wait' ? { ...plan, advice: CANCEL_REJOIN } : plan;
  }
  return decideWithoutDecision(facts, configured, contacts, unusable);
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
  if (facts.survivors.length > 0) return plan;
  const advice = bootstrapAdvice(configured, replies, typeof own !== 'string');
  return advice === null ? plan : { ...plan, advice };
}

/** Initial members that were removed before they started could otherwise form a second, empty cluster. */
function wasRemoved(contacts: readonly ContactReply[], clusterId: bigint, id: bigint): boolean {
  const lists = statusesOf(contacts).filter((one) => one.clusterId === clusterId);
  return lists.some(({ members }) => members.length > 0 && members.every((one) => one.id !== id));
}

/** The clone of a waiting member's disk has the same incarnation, so the peer URLs come first. */
function ownEntry(
  { flags, joinRecord }: StartFacts,
  { members }: BootstrapDecision,
): InitialIncarnation | undefined {
  const atUrls = members.filter(({ peerURLs }) => sharesUrl(peerURLs, flags.advertisePeerURLs));
  const candidates = atUrls.length > 0 ? atUrls : members;
  return candidates.find((one) => one.incarnation === joinRecord?.incarnation);
}

/** Summarizes the flags that a bootstrap decision came from. */
export function flagsDigest(flags: StartFlags): number {
  const { name, initialCluster, autoJoin, restore } = flags;
  return crc32c(
    encodeUtf8(
      JSON.stringify([
        name,
        initialCluster.map((m) => [m.name, m.peerURLs]),
        autoJoin?.token,
        restore,
      ]),
    ),
  );
}

/** A stored decision is void if the flags have changed, or if no other member can have followed it. */
export function storedDecision({ flags, joinRecord }: StartFacts): BootstrapDecision | null {
  if (!joinRecord?.decision || joinRecord.decision.members.length === 1) return null;
  const digest = flagsDigest(flags);
  return (joinRecord.flagsDigest ?? digest) === digest ? joinRecord.decision : null;
}

function follow(flags: StartFlags, decision: BootstrapDecision, memberId: bigint): Decision {
  const { clusterId, members, restorePoint, restoreFlags: decided } = decision;
  const own = restoreFlags(flags);
  if (decided === undefined ? restorePoint !== null && flags.restore === null : decided !== own) {
    return waitToJoin(
      `the other members have started with ${decided ?? '--restore-from'}, but this one has ${own}. To ` +
        'join them, use the same flags. To start over, stop all members and move their data aside',
    );
  }
  const known = members.map(({ id, peerURLs }) => ({ id, name: '', peerURLs }));
  const plan = newCluster({ clusterId, memberId, known }, restorePoint, decision);
  if (decided !== undefined || restorePoint === null) return plan;
  const message = 'the stored decision has the point of this restore, but not its flags';
  return warn(plan, { message, advice: 'check the revision in "restored from a backup"' });
}

/** Returns this member's consent to a bootstrap, or the reason why it withholds it. */
export function consent(facts: StartFacts, unusable: UnusableData | null): EmptyStatus | string {
  const { flags, configured, survivors, joinRecord, backups = NO_RESPONSE } = facts;
  const name = `"${flags.name}"`;
  if (unusable !== null) return `${name} has data that is unusable (${unusable.cause})`;
  if (facts.data.type !== 'empty') return `${name} has data`;
  if (flags.request?.action === 'rejoin') return `${name} was prepared to rejoin a cluster`;
  if (flags.onlyJoins) return `${name} has --initial-cluster-state existing`;
  if (survivors[0] !== undefined) {
    return `${name} found a cluster that includes ${survivors[0].join()}, which is not an initial member`;
  }
  if (configured === undefined || isUnknown(configured) || !configured.isComplete) {
    const detail = configured && !isUnknown(configured) && configured.obstacle?.reason;
    return `${name} has not discovered all initial members yet${detail ? `: ${detail}` : ''}`;
  }
  if (configured.obstacle)
    return `${name} is not one of the initial members: ${configured.obstacle.reason}`;
  const { members, clusterId, publishedId = null } = configured;
  const self = members.find((member) => member.name === flags.name);
  if (self === undefined) {
    return `${name} is not one of the initial members (${members.map((m) => m.name).join(', ')})`;
  }
  if (isUnknown(backups)) return backups.unknown;
  const point = chooseSource(facts, backups);
  if (isProblem(point)) return point.problem;
  // A token that a cluster has published to permits a restore, but no empty cluster.
  if (point === null && publishedId !== null) {
    return (
      `the discovery token belongs to the existing cluster ${hexId(publishedId)}. If this member's ` +
      'volume is missing, mount it and restart the member. If the cluster runs nowhere and the data of all members is lost, run ' +
      '`conclavectl recover restore`. To create a different cluster, use a new token'
    );
  }
  const ids = { clusterId, memberId: self.id, incarnation: joinRecord?.incarnation ?? 0n };
  return {
    type: 'empty',
    ...ids,
    restores: flags.restore !== null,
    restoreFlags: restoreFlags(flags),
  };
}

/** Only the member with the lowest ID decides, so that all initial members have the same restore point. */
function decideBootstrap(
  { flags, backups, listenedMs, confirmation }: StartFacts,
  own: EmptyStatus,
  initial: readonly KnownPeer[],
  replies: readonly ContactReply[],
): Decision {
  const members = collectEmptyMembers(own, initial, replies);
  if (typeof members === 'string') return waitToJoin(members);
  const allEmpty = 'all initial members are empty';
  const coordinator = initial.reduce((a, b) => (b.id < a.id ? b : a));
  if (coordinator.id !== own.memberId) {
    return waitToJoin(`${allEmpty}; the member at ${coordinator.peerURLs.join()} will bootstrap`);
  }
  const checking = waitToJoin(`${allEmpty}; checking that no other member has data`);
  if (listenedMs < ANNOUNCEMENT_WAIT_MS) return checking;
  if (confirmation === undefined) return observe('confirmation');
  // An incarnation never becomes empty again, so all members were empty between two equal rounds.
  const again = collectEmptyMembers(own, initial, confirmation);
  if (typeof again === 'string') return checking;
  if (members.some(({ incarnation }, i) => again[i]?.incarnation !== incarnation)) return checking;
  const restorePoint =
    backups && 'point' in backups && typeof backups.point === 'string' ? backups.point : null;
  const decision = {
    clusterId: own.clusterId,
    members,
    restorePoint,
    restoreFlags: own.restoreFlags,
  };
  return follow(flags, decision, own.memberId);
}

const NOT_QUERIED: JoinReply = { type: 'wait', reason: "it has one of this member's peer URLs" };

/** Returns the incarnations of all initial members, or the reason why they cannot bootstrap. */
function collectEmptyMembers(
  own: EmptyStatus,
  initial: readonly KnownPeer[],
  replies: readonly ContactReply[],
): readonly InitialIncarnation[] | string {
  const members: InitialIncarnation[] = [];
  const obstacles: string[] = [];
  for (const { id, peerURLs } of initial) {
    const contact = replies.find((one) => one.peerURLs.join() === peerURLs.join());
    const reply = id === own.memberId ? own : (contact?.reply ?? NOT_QUERIED);
    const obstacle = reply.type === 'empty' ? mismatch(own, id, reply) : describeReply(reply);
    if (obstacle !== null) obstacles.push(`${peerURLs.join()}: ${obstacle}`);
    else members.push({ id, peerURLs, incarnation: (reply as EmptyStatus).incarnation });
  }
  if (obstacles.length === 0) return members;
  return `no cluster was found, and a new one requires every initial member to be empty and to have the same flags; ${obstacles.join('; ')}`;
}

function mismatch(own: EmptyStatus, id: bigint, other: EmptyStatus): string | null {
  if (other.clusterId !== own.clusterId || other.memberId !== id) {
    return 'it has a different --initial-cluster';
  }
  if (other.restores !== own.restores) {
    return 'only one of the two has --restore-from, or was prepared with `conclavectl recover restore`';
  }
  const { restoreFlags: theirs = own.restoreFlags } = other;
  return theirs === own.restoreFlags
    ? null
    : `it has ${theirs}, but this member has ${own.restoreFlags}`;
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

export function statusesOf(replies: readonly ContactReply[]): MemberStatus[] {
  return replies.flatMap(({ reply }) => (reply.type === 'member' ? [reply] : []));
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
