import { assertDefined } from '@conclave/base';
import type { Slot, SlotConfChange, SlotConfState, SlotSnapshotMeta } from '@conclave/raft';
import type { ConfChange, ConfState, RaftMessage } from '@conclave/wire';

/**
 * Maps 64-bit member IDs to the small integers (slots) that Raft uses. Slots are local to this
 * process, and are never stored or sent.
 *
 * Invariant: a slot is never reassigned.
 */
export class SlotTable {
  readonly #slots = new Map<bigint, Slot>();
  /** Slot 0 means no member. */
  readonly #ids: bigint[] = [0n];

  slotOf(id: bigint): Slot {
    if (id === 0n) return 0;
    const known = this.#slots.get(id);
    if (known !== undefined) return known;
    const slot = this.#ids.length;
    this.#ids.push(id);
    this.#slots.set(id, slot);
    return slot;
  }

  idOf(slot: Slot): bigint {
    return assertDefined(this.#ids[slot], 'SlotTable: the slot is assigned');
  }

  /** Returns a message's snapshot metadata with slots instead of member IDs. */
  snapshotOf({ snapshot }: RaftMessage): SlotSnapshotMeta | null {
    return snapshot && { ...snapshot, confState: this.toSlots(snapshot.confState) };
  }

  toSlotChange({ transition, changes }: ConfChange): SlotConfChange {
    return {
      transition,
      changes: changes.map(({ type, id }) => ({ type, slot: this.slotOf(id) })),
    };
  }

  toSlots(conf: ConfState): SlotConfState {
    return mapMembers(conf, (ids) => ids.map((id) => this.slotOf(id)));
  }

  toIds(conf: SlotConfState): ConfState {
    return mapMembers(conf, (slots) =>
      slots.map((slot) => this.idOf(slot)).sort((a, b) => (a < b ? -1 : a > b ? 1 : 0)),
    );
  }
}

type MemberLists<T> = Record<Exclude<keyof ConfState, 'autoLeave'>, readonly T[]> &
  Pick<ConfState, 'autoLeave'>;

function mapMembers<A, B>(
  conf: MemberLists<A>,
  map: (members: readonly A[]) => B[],
): MemberLists<B> {
  return {
    voters: map(conf.voters),
    learners: map(conf.learners),
    votersOutgoing: map(conf.votersOutgoing),
    learnersNext: map(conf.learnersNext),
    autoLeave: conf.autoLeave,
  };
}
