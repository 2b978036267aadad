/** The configuration changes that a member creates without a request. */
import { type Index, type Term, compareBytes } from '@conclave/base';
import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type Entry,
  EntryType,
  type HardState,
  MemberChange,
  MembershipMember,
  encodeConfChange,
} from '@conclave/wire';

/** The change that removes a demoted member. */
export function removalChange(id: bigint, requestID: bigint): ConfChange {
  return {
    transition: ConfChangeTransition.AUTO,
    changes: [{ type: ConfChangeType.REMOVE, id }],
    context: MemberChange.encode(MemberChange.create({ requestID })),
  };
}

/** A member of the initial cluster. */
export interface InitialMember {
  readonly id: bigint;
  readonly peerURLs: readonly string[];
}

/**
 * The initial log of a new cluster, which is identical on every member: one committed configuration
 * entry per member, in term 1, sorted by ID. The first leader therefore has term 2.
 */
export function bootstrapLog(members: readonly InitialMember[]): {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
} {
  const sorted = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
  const entries = sorted.map((member, i) => ({
    term: 1,
    index: i + 1,
    type: EntryType.CONF_CHANGE,
    data: encodeConfChange({
      transition: ConfChangeTransition.AUTO,
      changes: [{ type: ConfChangeType.ADD_VOTER, id: member.id }],
      context: MemberChange.encode(MemberChange.create({ members: [memberRecord(member)] })),
    }),
  }));
  return { hardState: { term: 1, vote: 0n, commit: entries.length }, entries };
}

/** The entry that --force-new-cluster appends to make this member the only voter. */
export function soleVoterEntry(id: bigint, term: Term, index: Index): Entry {
  const data = encodeConfChange({
    transition: ConfChangeTransition.SOLE,
    changes: [{ type: ConfChangeType.ADD_VOTER, id }],
    context: MemberChange.encode(MemberChange.create()),
  });
  return { term, index, type: EntryType.CONF_CHANGE, data };
}

export function isSoleVoterEntry({ type, data }: Entry, id: bigint): boolean {
  return type === EntryType.CONF_CHANGE && compareBytes(data, soleVoterEntry(id, 0, 0).data) === 0;
}

function memberRecord(member: InitialMember): MembershipMember {
  return MembershipMember.create({
    ID: member.id,
    raftAttributes: { peerUrls: [...member.peerURLs], isLearner: false },
  });
}
