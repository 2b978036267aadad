/** Computes a cluster's fault tolerance, and whether a member can be restarted safely. */
import { quorumOf } from '@conclave/base';
import { type MemberFacts, memberDisplayName } from './facts.js';
import {
  LAG_MAX,
  applyLag,
  isMemberUp,
  parseStatusErrors,
  reportsLeadership,
} from './member-state.js';
import { plural } from './wording.js';

export interface FaultTolerance {
  readonly voters: number;
  /** Voters that responded. */
  readonly available: number;
  readonly quorum: number;
  /** How many more voters can fail. If negative, how many are missing for a quorum. */
  readonly spare: number;
  /** A summary, without a final period. */
  readonly text: string;
}

/** A peer's open connection is not evidence: it outlives a frozen or partitioned member by seconds. */
export function responded({ url }: MemberFacts): boolean {
  return url !== null;
}

export function faultTolerance(members: readonly MemberFacts[]): FaultTolerance {
  const voting = members.filter(({ member }) => !member.isLearner);
  const responding = voting.filter(responded);
  const [voters, available] = [voting.length, responding.length];
  const quorum = quorumOf(voters);
  const ready = responding.filter((one) => whyNotReady(one, members) === null).length;
  const spare = available < quorum ? available - quorum : Math.max(0, ready - quorum);
  return { voters, available, quorum, spare, text: toleranceText(spare, ready < voters) };
}

function toleranceText(spare: number, isDegraded: boolean): string {
  if (spare < 0) return 'Quorum is lost';
  const failure = isDegraded ? 'more member failure' : 'member failure';
  return spare === 0 ? `Tolerates no ${failure}s` : `Tolerates ${plural(spare, failure)}`;
}

export interface RestartVerdict {
  /** `down`: the member is not running. `unknown`: there is too little evidence to decide. */
  readonly may: 'yes' | 'no' | 'down' | 'unknown';
  readonly because: string;
}

/** What the poll that produced the member facts shows about the cluster as a whole. */
export interface RestartEvidence {
  /** The poll is recent, and no later poll has failed. */
  readonly isFresh: boolean;
  /** No test request of the poll failed. */
  readonly isServing: boolean;
}

/**
 * A restart is safe only if enough of the other voters form a quorum without this member. A voter counts
 * only if its own status shows that it has a leader and a working disk, and has caught up.
 */
export function assessRestart(
  one: MemberFacts,
  members: readonly MemberFacts[],
  { isFresh, isServing }: RestartEvidence,
): RestartVerdict {
  if (!isMemberUp(one, members)) return { may: 'down', because: 'the member is down' };
  const blocker = one.member.isLearner ? null : quorumBlocker(one, members);
  if (blocker !== null) return blocker;
  if (!isFresh) return { may: 'unknown', because: 'the status is out of date' };
  if (!isServing) return { may: 'unknown', because: 'the cluster is not serving requests' };
  if (one.member.isLearner) return { may: 'yes', because: 'a learner does not vote' };
  return {
    may: 'yes',
    because: reportsLeadership(one)
      ? 'it transfers leadership first'
      : 'the other members keep quorum',
  };
}

function quorumBlocker(one: MemberFacts, members: readonly MemberFacts[]): RestartVerdict | null {
  const voters = members.filter(({ member }) => !member.isLearner);
  if (voters.length === 1) return { may: 'no', because: 'it is the only voting member' };
  const others = voters.filter((other) => other !== one);
  const problems = others.flatMap((other) => whyNotReady(other, members) ?? []);
  const surplus = others.length - problems.length - quorumOf(voters.length);
  if (surplus < 0) {
    const reasons = problems.length === 0 ? '' : ` (${problems.join(', ')})`;
    return { may: 'no', because: `the cluster would have no quorum${reasons}` };
  }
  const unverified = others.filter((other) => responded(other) && other.status === null);
  if (unverified.length <= surplus) return null;
  return {
    may: 'unknown',
    because: `no status from ${unverified.map(memberDisplayName).join(', ')}`,
  };
}

function whyNotReady(one: MemberFacts, members: readonly MemberFacts[]): string | null {
  if (!responded(one)) return `${memberDisplayName(one)} is unreachable`;
  if (parseStatusErrors(one).isDiskStalled) return `${memberDisplayName(one)} has a stalled disk`;
  if (applyLag(one, members) >= LAG_MAX) return `${memberDisplayName(one)} is still catching up`;
  return one.status?.leader === 0n ? `${memberDisplayName(one)} has no leader` : null;
}
