/** Describes the writes that a recovery would lose. */
import { listOf, plural, quorumOf } from '@conclave/base';
import type { ListedMember } from '../formats/recovery-status.js';
import { lostEntries } from '../model/timelines.js';
import { type Situation, hasUnusableData, isMemberCopy, nameOf } from './situation.js';
import { type Copy, type MemberCopy, damagedPart } from './survey.js';

/** The voters whose acknowledged entries may be in no copy. */
export function lostVoters({ missing, unusable }: Situation): ListedMember[] {
  return [...new Set([...missing, ...unusable])];
}

/** The entries of other copies that `choice` lacks. */
export function lossesOf(choice: Copy, { copies }: Pick<Situation, 'copies'>): string[] {
  const holders = new Map<string, string[]>();
  for (const other of copies) {
    const lost = lostEntries(choice, other);
    if (lost === 'none') continue;
    const text =
      lost === 'unknown'
        ? 'the separate timeline'
        : `up to ${plural(lost.last - lost.first + 1, 'log entry', 'log entries')} (index ${lost.first} to ${lost.last})`;
    holders.set(text, [...(holders.get(text) ?? []), other.label]);
  }
  return [...holders].map(([text, labels]) => `${text} of ${listOf(labels)}`);
}

/** The data that a recovery from `choice` would keep, but could not read. */
export function damagedRows(choice: Copy): string[] {
  return damagedPart(choice) === 'state'
    ? [`the damaged values of ${choice.label}, which also prevent other members from joining`]
    : [];
}

/** The writes that may be in none of the copies that were compared. */
export function unseenLosses(situation: Situation): string[] {
  const { voters, serving, unknown } = situation;
  // Damage to the small files hides no entry.
  const missing = lostVoters(situation).filter(
    ({ id }) =>
      !situation.copies.some(
        (one) =>
          isMemberCopy(one) &&
          one.memberId === id &&
          damagedPart(one) === 'files' &&
          !hasUnusableData({ ...one, isUnusable: false }, situation.copies),
      ),
  );
  const loses: string[] = [];
  // Every acknowledged write is on a quorum.
  if (voters.length === 0) loses.push('any later writes that only the members received');
  else if (serving === undefined && missing.length >= quorumOf(voters.length)) {
    loses.push(`any writes that only ${listOf(missing.map(nameOf))} received`);
  }
  for (const { label, lastIndex } of situation.copies.filter((one) => damagedPart(one) === 'log'))
    loses.push(`any writes after index ${lastIndex} that only the damaged WAL of ${label} had`);
  if (unknown.length > 0)
    loses.push(`any later writes in ${listOf(unknown)}, which could not be compared`);
  return loses;
}

/** The warning for a recovery that continues from `choice`. Includes learners, because a standby can continue too. */
export function uncheckedMembers(
  choice: MemberCopy,
  checked: readonly MemberCopy[],
  { members }: Situation,
): string | undefined {
  // The cluster that serves may be another one, which does not list the peers of `choice`.
  const isListed = members.some(({ id }) => id === choice.memberId);
  const names = (isListed ? members : choice.members)
    .filter(({ id }) => ![choice, ...checked].some(({ memberId }) => memberId === id))
    .map(nameOf);
  if (names.length === 0) return undefined;
  return `${listOf(names)} could not be checked. If another member has already continued, start that one instead, because two members that continue form separate clusters. \`conclavectl recover cancel\` withdraws a prepared recovery`;
}
