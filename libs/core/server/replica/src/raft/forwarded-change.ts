/**
 * A member checks a configuration change against the voters that it has applied, and another change
 * may reach the leader first. The change therefore names those voters (ADR 27).
 */
import type { Machine, MemberRecord } from '@conclave/statemachine';
import {
  ConfChangeTransition,
  ConfChangeType,
  DecodeError,
  MemberChange,
  decodeConfChange,
  encodeConfChange,
} from '@conclave/wire';

/** Sorted by ID. */
export function voterIds(members: readonly MemberRecord[]): bigint[] {
  return members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
}

/**
 * Returns the data that the leader appends for a forwarded change. If the voters differ, that is the
 * removal of an ID that is not a member. Every member rejects it without an effect, which
 * completes the proposal.
 */
export function voidIfOutdated(
  data: Uint8Array,
  { members, leaving }: Pick<Machine, 'members' | 'leaving'>,
): Uint8Array {
  const change = contextOf(data);
  if (change === null || change.checkedVoters.length === 0) return data;
  if (change.checkedVoters.join() === voterIds(members).join()) return data;
  const used = new Set([...members, ...leaving].map(({ id }) => id));
  let id = 1n;
  while (used.has(id)) id++;
  return encodeConfChange({
    transition: ConfChangeTransition.AUTO,
    changes: [{ type: ConfChangeType.REMOVE, id }],
    context: MemberChange.encode(MemberChange.create({ requestID: change.requestID })),
  });
}

function contextOf(data: Uint8Array): MemberChange | null {
  try {
    return MemberChange.decode(decodeConfChange(data).context);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
