/**
 * When a member without data may create a cluster (ADR 20).
 *
 * Invariant: a decision lists only incarnations that were all without data at the same moment. No
 * vote or entry from before that moment survives on them, and a directory that is wiped later has
 * another incarnation.
 */
import { hexId } from '@conclave/base';
import type { KnownPeer } from '../peers/known-peers.js';
import {
  type BootstrapDecision,
  type EmptyStatus,
  type InitialIncarnation,
  type JoinReply,
  describeReply,
} from './messages.js';

/** The reply of one contact in a round of status requests. */
export interface ContactReply {
  readonly peerURLs: readonly string[];
  readonly reply: JoinReply;
}

/** Returns the incarnations of all initial members, or the reason why they cannot bootstrap. */
export function collectEmptyMembers(
  own: EmptyStatus,
  initialMembers: readonly KnownPeer[],
  replies: readonly ContactReply[],
): readonly InitialIncarnation[] | string {
  const members: InitialIncarnation[] = [];
  const obstacles: string[] = [];
  for (const { id, peerURLs } of initialMembers) {
    const contact = replies.find((one) => one.peerURLs.join() === peerURLs.join());
    const reply = id === own.memberId ? own : (contact?.reply ?? NOT_QUERIED);
    const obstacle = reply.type === 'empty' ? mismatch(own, id, reply) : describeReply(reply);
    if (obstacle !== null) obstacles.push(`${peerURLs.join()}: ${obstacle}`);
    else members.push({ id, peerURLs, incarnation: (reply as EmptyStatus).incarnation });
  }
  if (obstacles.length === 0) return members;
  return `no cluster was found, and a new one requires every initial member to be empty; ${obstacles.join('; ')}`;
}

const NOT_QUERIED: JoinReply = { type: 'wait', reason: "it has one of this member's peer URLs" };

function mismatch(own: EmptyStatus, id: bigint, other: EmptyStatus): string | null {
  if (other.clusterId !== own.clusterId || other.memberId !== id) {
    return 'it has a different --initial-cluster';
  }
  return other.restores === own.restores ? null : 'only one of the two has --restore-from';
}

/** A token that a cluster has published to permits a restore, but no empty cluster. */
export function tokenIsUsed(clusterId: bigint): string {
  return (
    `the discovery token belongs to the existing cluster ${hexId(clusterId)}. If this member's ` +
    'volume is missing, mount it and restart the member. If the data of all members is lost, set ' +
    '--restore-from. To create a different cluster, use a new token'
  );
}

/** Only this member decides, so that all initial members have the same restore point. */
export function coordinatorOf(initialMembers: readonly KnownPeer[]): KnownPeer {
  return initialMembers.reduce((a, b) => (b.id < a.id ? b : a));
}

/**
 * An incarnation never becomes empty again. If two consecutive rounds have the same result, all
 * members were therefore empty between the rounds.
 */
export function isConfirmed(
  first: readonly InitialIncarnation[],
  second: readonly InitialIncarnation[],
): boolean {
  return first.every(({ incarnation }, i) => second[i]?.incarnation === incarnation);
}

/** Returns this directory's entry in a decision. A wiped initial member has none. */
export function entryIn(
  decision: BootstrapDecision,
  incarnation: bigint,
): InitialIncarnation | undefined {
  return decision.members.find((member) => member.incarnation === incarnation);
}

/** Returns a reported decision that includes this directory, or null. */
export function findDecision(
  replies: readonly ContactReply[],
  incarnation: bigint,
): BootstrapDecision | null {
  for (const { reply } of replies) {
    const decision = 'decision' in reply ? reply.decision : null;
    if (decision !== null && entryIn(decision, incarnation) !== undefined) return decision;
  }
  return null;
}

/** True if the directory has had data before, and was rolled back to a copy without it. */
export function hasRun(replies: readonly ContactReply[], incarnation: bigint): boolean {
  return replies.some(
    ({ reply }) => reply.type === 'member' && reply.incarnations.includes(incarnation),
  );
}
