/** Describes how a membership change would affect quorum and fault tolerance. */
import { hexId, parsePeerUrls, quorumOf } from '@conclave/base';
import type { Member } from '@conclave/wire';
import { type MemberFacts, type MemberStatusFacts, memberDisplayName } from './facts.js';
import { type FaultTolerance, faultTolerance, responded } from './fault-tolerance.js';
import { isMemberUp, reportsLeadership, isStandby } from './member-state.js';
import { exampleUrl } from './url-schemes.js';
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

// The preconditions of `member replace`. All are checked before the first step, so a rejected
// command changes nothing.

export interface MemberReplacement {
  readonly id: bigint;
  readonly peerURLs: readonly string[];
  /** Proceed even if the member is running, was already removed, or another learner exists. */
  readonly force: boolean;
}

/** Returns the member with exactly these peer URLs, other than the one being replaced. */
export function findReplacement(
  { id, peerURLs }: MemberReplacement,
  members: readonly Member[],
): Member | undefined {
  const urls = sorted(peerURLs);
  return members.find((m) => m.ID !== id && sorted(m.peerURLs) === urls);
}

/** Returns why the replacement cannot start, or null if it can. */
export function replacementBlocker(
  request: MemberReplacement,
  statuses: readonly MemberStatusFacts[],
): string | null {
  const members = statuses.map((s) => s.member);
  const dead = members.find((m) => m.ID === request.id);
  const replacement = findReplacement(request, members);
  if (replacement === undefined) {
    const blocker = urlBlocker(request, members);
    if (blocker !== null) return blocker;
  }
  if (dead === undefined)
    return replacement === undefined ? unknownMemberBlocker(request, statuses) : null;
  if (replacement?.isLearner === false) {
    return (
      `${request.peerURLs.join(',')} already belongs to voting member ${hexId(replacement.ID)}; ` +
      'specify the peer URLs of the new member'
    );
  }
  const added = replacement === undefined ? learnerBlocker(request, statuses) : null;
  return runningMemberBlocker(request, dead, statuses) ?? quorumBlocker(statuses) ?? added;
}

/** No API reports `--max-learners`, so this assumes the default of 1. */
function learnerBlocker(
  { id, force }: MemberReplacement,
  statuses: readonly MemberStatusFacts[],
): string | null {
  const learners = statuses.filter((one) => one.member.isLearner && !isStandby(one, statuses));
  const other = learners.find(({ member }) => member.ID !== id)?.member;
  if (other === undefined || force) return null;
  return (
    `member ${hexId(other.ID)} is a learner, and a cluster allows only one learner by default; ` +
    'promote or remove it first, or use --force if the members run with a higher --max-learners'
  );
}

function urlBlocker(
  { id, peerURLs }: MemberReplacement,
  members: readonly Member[],
): string | null {
  if (parsePeerUrls(peerURLs) === null) {
    return `${peerURLs.join(',')} is not a valid list of peer URLs (example: ${exampleUrl(members, 'peerURLs', '10.0.0.4')})`;
  }
  for (const { ID, peerURLs: taken } of members) {
    if (ID === id) continue;
    const url = peerURLs.find((one) => taken.includes(one));
    if (url !== undefined) return `peer URL ${url} is already used by member ${hexId(ID)}`;
  }
  return null;
}

/** An earlier run may have removed the member, but the ID is as likely to be a typo. */
function unknownMemberBlocker(
  { id, force }: MemberReplacement,
  statuses: readonly MemberStatusFacts[],
): string | null {
  if (force) return null;
  const lines = statuses.map(({ member, status }) => {
    const name = member.name === '' ? 'unstarted' : member.name;
    return `  ${hexId(member.ID)} ${name}: ${status === null ? 'unreachable' : 'reachable'}`;
  });
  return (
    `member ${hexId(id)} not found. Current members:\n${lines.join('\n')}\n` +
    `If ${hexId(id)} was already removed, use --force to add its replacement`
  );
}

function runningMemberBlocker(
  { id, force }: MemberReplacement,
  dead: Member,
  statuses: readonly MemberStatusFacts[],
): string | null {
  if (force || !statuses.find((s) => s.member.ID === id)?.status) return null;
  return (
    `member ${hexId(id)} is still running at ${dead.clientURLs.join(',')}; stop it permanently first, ` +
    'use member add and member remove instead, or use --force to replace it anyway'
  );
}

function quorumBlocker(statuses: readonly MemberStatusFacts[]): string | null {
  const voters = statuses.filter((s) => !s.member.isLearner);
  const alive = voters.filter((s) => s.status !== null).length;
  const needed = quorumOf(voters.length);
  if (alive >= needed) return null;
  const unreachable = voters.filter((s) => s.status === null).map((s) => hexId(s.member.ID));
  return (
    `quorum is lost: ${alive} of ${voters.length} voting members available, ${needed} required; ` +
    `restart the unreachable members (${unreachable.join(', ')}) first`
  );
}

function sorted(urls: readonly string[]): string {
  return [...urls].sort().join();
}
