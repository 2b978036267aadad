/**
 * Configuration changes (thesis 4.1 to 4.3) as pure functions.
 *
 * A simple change adds or removes at most one voter. Larger changes use a joint configuration, in
 * which the outgoing voters still count until it is left. A demoted voter stays in `learnersNext`
 * until then.
 *
 * Invariants: voters (incoming or outgoing) and learners are disjoint; `learnersNext` is a subset
 * of the outgoing voters; every list is sorted; outside a joint configuration, `votersOutgoing` and
 * `learnersNext` are empty and `autoLeave` is false.
 */
import { assert, assertLe } from '@conclave/base';
import { ConfChangeTransition, ConfChangeType } from '@conclave/wire';
import type { Slot, SlotConfState } from '../types.js';

/** A `ConfChange` with slots instead of member IDs. An empty one leaves the joint configuration. */
export interface SlotConfChange {
  readonly transition: ConfChangeTransition;
  readonly changes: readonly SlotChange[];
}

export interface SlotChange {
  readonly type: ConfChangeType;
  readonly slot: Slot;
}

export type ConfChangeErrorCode = 'already-joint' | 'not-joint' | 'no-voters' | 'bad-slot';

export type ConfChangeResult =
  | { readonly ok: true; readonly confState: SlotConfState }
  | { readonly ok: false; readonly code: ConfChangeErrorCode };

export const EMPTY_CONF_STATE: SlotConfState = Object.freeze({
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
});

interface Draft {
  readonly voters: Set<Slot>;
  readonly learners: Set<Slot>;
  readonly outgoing: Set<Slot>;
  readonly learnersNext: Set<Slot>;
}

export function isJoint(confState: SlotConfState): boolean {
  return confState.votersOutgoing.length > 0;
}

/** Returns the resulting configuration. Deterministic, so all members reject the same changes. */
export function changeConf(confState: SlotConfState, change: SlotConfChange): ConfChangeResult {
  for (const { slot } of change.changes) {
    if (!Number.isSafeInteger(slot) || slot <= 0) return { ok: false, code: 'bad-slot' };
  }
  if (change.transition === ConfChangeTransition.SOLE) return soleVoter(change.changes);
  if (change.changes.length === 0) return leaveJoint(confState);
  if (isJoint(confState)) return { ok: false, code: 'already-joint' };
  const { transition, changes } = change;
  if (transition === ConfChangeTransition.AUTO && changes.length === 1) {
    return simpleChange(confState, changes[0] as SlotChange);
  }
  return enterJoint(confState, changes, transition !== ConfChangeTransition.JOINT_EXPLICIT);
}

/** Forces a single-voter configuration for disaster recovery. This is not part of the thesis. */
function soleVoter(changes: readonly SlotChange[]): ConfChangeResult {
  const [only] = changes;
  if (changes.length !== 1 || only?.type !== ConfChangeType.ADD_VOTER) {
    return { ok: false, code: 'no-voters' };
  }
  return { ok: true, confState: { ...EMPTY_CONF_STATE, voters: [only.slot] } };
}

function simpleChange(confState: SlotConfState, change: SlotChange): ConfChangeResult {
  const draft = toDraft(confState);
  makeChange(draft, change);
  if (draft.voters.size === 0) return { ok: false, code: 'no-voters' };
  assertLe(
    difference(confState.voters, draft.voters),
    1,
    'a simple change affects at most one voter',
  );
  return { ok: true, confState: fromDraft(draft, false) };
}

function enterJoint(
  confState: SlotConfState,
  changes: readonly SlotChange[],
  autoLeave: boolean,
): ConfChangeResult {
  // A joint configuration needs an outgoing majority, so there must be at least one voter.
  if (confState.voters.length === 0) return { ok: false, code: 'no-voters' };
  const draft = toDraft(confState);
  for (const slot of confState.voters) draft.outgoing.add(slot);
  for (const change of changes) makeChange(draft, change);
  if (draft.voters.size === 0) return { ok: false, code: 'no-voters' };
  return { ok: true, confState: fromDraft(draft, autoLeave) };
}

function leaveJoint(confState: SlotConfState): ConfChangeResult {
  if (!isJoint(confState)) return { ok: false, code: 'not-joint' };
  const draft = toDraft(confState);
  for (const slot of draft.learnersNext) draft.learners.add(slot);
  draft.learnersNext.clear();
  draft.outgoing.clear();
  return { ok: true, confState: fromDraft(draft, false) };
}

/** Applies one change to the incoming configuration. Idempotent. */
function makeChange(draft: Draft, { type, slot }: SlotChange): void {
  switch (type) {
    case ConfChangeType.ADD_VOTER:
      draft.learners.delete(slot);
      draft.learnersNext.delete(slot);
      draft.voters.add(slot);
      return;
    case ConfChangeType.ADD_LEARNER:
      draft.voters.delete(slot);
      if (draft.outgoing.has(slot)) draft.learnersNext.add(slot);
      else draft.learners.add(slot);
      return;
    case ConfChangeType.REMOVE:
      draft.voters.delete(slot);
      draft.learners.delete(slot);
      draft.learnersNext.delete(slot);
      return;
  }
}

function toDraft(confState: SlotConfState): Draft {
  return {
    voters: new Set(confState.voters),
    learners: new Set(confState.learners),
    outgoing: new Set(confState.votersOutgoing),
    learnersNext: new Set(confState.learnersNext),
  };
}

function sorted(slots: ReadonlySet<Slot>): readonly Slot[] {
  return [...slots].sort((a, b) => a - b);
}

function fromDraft(draft: Draft, autoLeave: boolean): SlotConfState {
  const confState: SlotConfState = {
    voters: sorted(draft.voters),
    learners: sorted(draft.learners),
    votersOutgoing: sorted(draft.outgoing),
    learnersNext: sorted(draft.learnersNext),
    autoLeave,
  };
  assertConfState(confState);
  return confState;
}

/** The size of the symmetric difference. */
function difference(before: readonly Slot[], after: ReadonlySet<Slot>): number {
  let same = 0;
  for (const slot of before) if (after.has(slot)) same++;
  return before.length - same + (after.size - same);
}

/** Asserts the invariants listed at the top of this file. */
export function assertConfState(confState: SlotConfState): void {
  const outgoing = new Set(confState.votersOutgoing);
  const voters = new Set(confState.voters);
  for (const slot of confState.learners) {
    assert(!voters.has(slot) && !outgoing.has(slot), 'ConfState: learners and voters are disjoint');
  }
  for (const slot of confState.learnersNext) {
    assert(outgoing.has(slot), 'ConfState: learnersNext is a subset of the outgoing voters');
    assert(!voters.has(slot), 'ConfState: learnersNext and the incoming voters are disjoint');
  }
  if (!isJoint(confState)) {
    assert(confState.learnersNext.length === 0, 'ConfState: learnersNext is empty unless joint');
    assert(!confState.autoLeave, 'ConfState: autoLeave is false unless joint');
  }
}
