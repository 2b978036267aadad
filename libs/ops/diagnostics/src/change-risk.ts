/** Describes how a membership change would affect quorum and fault tolerance. */
import { type MemberFacts, memberDisplayName } from './facts.js';
import { isMemberUp, reportsLeadership } from './member-state.js';
import { type FaultTolerance, responded, faultTolerance } from './fault-tolerance.js';
import { listOf } from './wording.js';

export interface MembershipRisk {
  /** `some`: fault tolerance decreases. `quorum`: the cluster loses quorum. */
  readonly level: 'none' | 'some' | 'quorum';
  /** Complete sentences. */
  readonly text: string;
}

/** Returns why no membership change is possible, or null if changes are possible. */
export function membershipChangeBlocker(members: readonly MemberFacts[]): string | null {
  if (faultTolerance(members).spare >= 0) return null;
  return `Membership changes require a quorum. Restore ${listOf(unreachableVoters(members))} first.`;
}

export function removalRisk(one: MemberFacts, members: readonly MemberFacts[]): MembershipRisk {
  const name = memberDisplayName(one);
  if (one.member.isLearner) {
    return { level: 'none', text: `${name} is a learner, so removing it does not affect quorum.` };
  }
  const before = faultTolerance(members);
  if (before.voters === 1) {
    return { level: 'quorum', text: `${name} is the only voting member and cannot be removed.` };
  }
  const others = members.filter(({ member }) => member.ID !== one.member.ID);
  const after = faultTolerance(others);
  const down = unreachableVoters(others);
  const given = down.length === 0 ? 'Removing' : `With ${listOf(down)} unreachable, removing`;
  const leader = reportsLeadership(one)
    ? ` ${name} is the leader, so writes will pause briefly.`
    : '';
  const text = `${given} ${name} leaves ${outcomeText(after)}${after.spare < 0 ? '' : leader}`;
  return { level: riskLevel(before, after), text };
}

/** Assumes that the learner has started and caught up by the time it is promoted. */
export function promotionRisk(one: MemberFacts, members: readonly MemberFacts[]): MembershipRisk {
  const member = { ...one.member, isLearner: false };
  const promoted = { ...one, url: one.url ?? '', status: null, member };
  const others = members.filter((other) => other.member.ID !== member.ID);
  const after = faultTolerance([...others, promoted]);
  const isEven = after.spare >= 0 && after.voters % 2 === 0;
  const hint = isEven ? ' Add one more voting member to increase fault tolerance.' : '';
  const text = `Promoting ${memberDisplayName(one)} results in ${outcomeText(after)}${hint}`;
  return { level: riskLevel(faultTolerance(members), after), text };
}

/** Returns why the member cannot become the leader, or null if it can. */
export function leadershipBlocker(
  one: MemberFacts,
  members: readonly MemberFacts[],
): string | null {
  if (one.member.isLearner) return 'a learner cannot be the leader';
  return isMemberUp(one, members) ? null : 'the member is down';
}

function riskLevel(before: FaultTolerance, after: FaultTolerance): MembershipRisk['level'] {
  if (after.spare < 0) return 'quorum';
  return after.spare < before.spare ? 'some' : 'none';
}

function outcomeText({ voters, available, quorum, spare, text }: FaultTolerance): string {
  const total = voters === 1 ? '1 voting member' : `${voters} voting members`;
  const count = available === voters ? total : `${available} of ${total} available`;
  const outcome = spare < 0 ? 'would lose quorum' : `then ${text.toLowerCase()}`;
  return `${count} (quorum: ${quorum}). The cluster ${outcome}.`;
}

function unreachableVoters(members: readonly MemberFacts[]): readonly string[] {
  return members.filter((one) => !one.member.isLearner && !responded(one)).map(memberDisplayName);
}
