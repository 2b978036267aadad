import type { MemberRecord } from '@conclave/statemachine';

export interface MembershipChange {
  readonly type: 'added' | 'promoted' | 'updated' | 'removed';
  /** The member after the change, or before it if it was removed. */
  readonly member: MemberRecord;
}

/** Compares two member lists. Removals come first, as they do when a member is replaced. */
export function membershipChanges(
  before: readonly MemberRecord[],
  after: readonly MemberRecord[],
): MembershipChange[] {
  const changes: MembershipChange[] = before
    .filter(({ id }) => !after.some((member) => member.id === id))
    .map((member) => ({ type: 'removed', member }));
  for (const member of after) {
    const known = before.find(({ id }) => id === member.id);
    if (known === undefined) changes.push({ type: 'added', member });
    else if (known.isLearner && !member.isLearner) changes.push({ type: 'promoted', member });
    else if (known.peerURLs.join() !== member.peerURLs.join()) {
      changes.push({ type: 'updated', member });
    }
  }
  return changes;
}
