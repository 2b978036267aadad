/**
 * Decides whether a member without data creates a cluster (ADR 20). That requires every initial member
 * to report that it is empty, because one that does not respond may hold the data.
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
  describeReply,
  statusesOf,
} from '../formats/join-messages.js';
import type { UnusableData } from '../formats/join-record.js';
import { isProblem } from './backup-facts.js';
import { chooseSource, newCluster } from './choose-source.js';
import { restoreFlags } from './decide-restore.js';
import { NO_RESPONSE, type StartFacts, type StartFlags, isUnknown } from './facts.js';
import { sharesUrl } from './join-rule.js';
import { type Decision, observe, waitToJoin, warn } from './plan.js';

/**
 * Long enough to receive the announcement of a member that the configuration omits, and for a running
 * cluster to publish to a discovery token that was recreated.
 */
const ANNOUNCEMENT_WAIT_MS = 3_000;

/** Returns the plan of a stored or reported decision that lists this member's incarnation, or null. */
export function followDecision(facts: StartFacts): Decision | null {
  const { flags, contacts = [] } = facts;
  const reported = contacts.map(({ reply }) => ('decision' in reply ? reply.decision : null));
  for (const decision of [storedDecision(facts), ...reported]) {
    const own = decision && ownEntry(facts, decision);
    if (own && !wasRemoved(contacts, decision.clusterId, own.id))
      return follow(flags, decision, own.id);
  }
  return null;
}

/** Whether a cluster may have members that the configuration omits. A cluster on loopback has one host. */
export function awaitsAnnouncements({ autoJoin, isOnLoopback }: StartFlags): boolean {
  return autoJoin !== null || !isOnLoopback;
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
  const { name, initialCluster, joinToken, restore } = flags;
  return crc32c(
    encodeUtf8(
      JSON.stringify([name, initialCluster.map((m) => [m.name, m.peerURLs]), joinToken, restore]),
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
  if (!joinRecord?.incarnation) return `${name} is starting`;
  return {
    type: 'empty',
    clusterId,
    memberId: self.id,
    incarnation: joinRecord.incarnation,
    restores: flags.restore !== null,
    restoreFlags: restoreFlags(flags),
  };
}

/** Only the member with the lowest ID decides, so that all initial members have the same restore point. */
export function decideBootstrap(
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
    return waitToJoin(
      `${allEmpty}; the member at ${coordinator.peerURLs.join()} will bootstrap once it reaches them all`,
    );
  }
  const checking = waitToJoin(`${allEmpty}; checking that no other member has data`);
  if (awaitsAnnouncements(flags) && listenedMs < ANNOUNCEMENT_WAIT_MS) return checking;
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
    const obstacle = reply.type === 'empty' ? mismatch(own, id, reply) : describeObstacle(reply);
    if (obstacle !== null) obstacles.push(`${peerURLs.join()}: ${obstacle}`);
    else members.push({ id, peerURLs, incarnation: (reply as EmptyStatus).incarnation });
  }
  if (obstacles.length === 0) return members;
  return `no cluster was found, and a new one requires every initial member to be empty and to have the same flags; ${obstacles.join('; ')}`;
}

function describeObstacle(reply: JoinReply): string {
  if (reply.type === 'member' || reply.type === 'unsupported') return 'it is running, and has data';
  return describeReply(reply) + (reply.type === 'unreachable' ? ', and may hold the data' : '');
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
