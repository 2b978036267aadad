/**
 * Whether `member replace` may begin: all that can be known before the first step is judged before it, so
 * that a refused command has changed nothing. Pure; what the members say is handed in.
 */
import { hexId, parsePeerUrls } from '@conclave/base';
import type { Member } from '@conclave/wire';
import type { Seen } from './facts.js';
import { quorumSize } from './member-state.js';

export interface MemberReplacement {
  readonly id: bigint;
  readonly peerURLs: readonly string[];
  /** Also one that answers, or that is no member any more, or beside another learner. */
  readonly force: boolean;
}

/** The member at exactly these peer URLs, besides the one to be replaced. */
export function newcomerOf(
  { id, peerURLs }: MemberReplacement,
  members: readonly Member[],
): Member | undefined {
  const urls = sorted(peerURLs);
  return members.find((m) => m.ID !== id && sorted(m.peerURLs) === urls);
}

/** Why not, for the operator; null: it may. */
export function replaceFault(request: MemberReplacement, statuses: readonly Seen[]): string | null {
  const members = statuses.map((s) => s.member);
  const dead = members.find((m) => m.ID === request.id);
  const replacement = newcomerOf(request, members);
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

/** How many learners a cluster takes is a flag of its members, which nobody can ask for. */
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

/** It may have been removed by an earlier run; as likely it was mistyped, and nobody is to be added. */
function unknownMemberBlocker(
  { id, force }: MemberReplacement,
  statuses: readonly Seen[],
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
  statuses: readonly Seen[],
): string | null {
  if (force || !statuses.find((s) => s.member.ID === id)?.status) return null;
  return (
    `member ${hexId(id)} is still running at ${dead.clientURLs.join(',')}; stop it permanently first, ` +
    'use member add and member remove instead, or use --force to replace it anyway'
  );
}

function quorumBlocker(statuses: readonly Seen[]): string | null {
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
