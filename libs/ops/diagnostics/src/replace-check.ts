/**
 * The preconditions of `member replace`. All are checked before the first step, so a rejected
 * command changes nothing.
 */
import { hexId, parsePeerUrls } from '@conclave/base';
import type { Member } from '@conclave/wire';
import type { MemberStatusFacts } from './facts.js';
import { quorumSize } from './member-state.js';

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
  const added = replacement === undefined ? learnerBlocker(request, members) : null;
  return runningMemberBlocker(request, dead, statuses) ?? quorumBlocker(statuses) ?? added;
}

/** No API reports `--max-learners`, so this assumes the default of 1. */
function learnerBlocker(
  { id, force }: MemberReplacement,
  members: readonly Member[],
): string | null {
  const other = members.find((m) => m.isLearner && m.ID !== id);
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
    return `${peerURLs.join(',')} is not a valid list of peer URLs (example: http://10.0.0.4:2380)`;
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
  const needed = quorumSize(voters.length);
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
