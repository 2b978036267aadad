import { hexId } from '@conclave/base';
import type { Held, RawNode, Slot } from '@conclave/raft';
import type { SlotTable } from './slot-table.js';

/**
 * What the other members held, kept over restarts of this one, so that a member whose disk went back in
 * time can be told (`raft/src/recall.ts`). Written when a member goes away or leadership ends: no write of
 * a client ever waits for it, and one that is lost costs only a part of the memory.
 */
export interface HeldStore {
  /** By member id, as last kept. */
  readonly known: ReadonlyMap<bigint, Held>;
  keep(id: bigint, held: Held): void;
}

/** The memory of earlier runs, as raft takes it. */
export function heldBySlot(store: HeldStore | undefined, slots: SlotTable): Map<Slot, Held> {
  return new Map([...(store?.known ?? [])].map(([id, held]) => [slots.slotOf(id), held]));
}

/** Keeps what is new about these members. */
export function keepHeld(
  store: HeldStore | undefined,
  raft: RawNode,
  slots: SlotTable,
  ids: readonly bigint[],
): void {
  if (store === undefined) return;
  for (const id of ids) {
    const held = raft.heldBy(slots.slotOf(id));
    if (held === undefined) continue;
    const kept = store.known.get(id);
    if (kept?.term !== held.term || kept.index !== held.index) store.keep(id, held);
  }
}

/** What to do about a member that cannot be believed any more. */
export const REPLACE_ADVICE =
  'this member may have lost votes, so it cannot safely rejoin. ' +
  'Run `conclavectl member remove` and `conclavectl member add`, then start it with ' +
  '--initial-cluster-state existing and an empty data directory';

export function wentBackText(from: bigint, held: number, last: number): string {
  return (
    `the data directory of this member was rolled back: its log ends at index ${last}, but it had ` +
    `acknowledged index ${held} to member ${hexId(from)}; ${REPLACE_ADVICE}`
  );
}
