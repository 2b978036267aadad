import { hexId } from '@conclave/base';
import type { PeerWatermark, RawNode, Slot } from '@conclave/raft';
import type { SlotTable } from './slot-table.js';

/**
 * Persists the peers' watermarks for Raft's rollback check (`raft/src/election/rollback-check.ts`).
 * They are written when a peer disconnects or the leader changes. Client writes never wait for
 * this, and a lost update only makes the check less sensitive.
 */
export interface HeldStore {
  /** The last saved watermarks, by member ID. */
  readonly known: ReadonlyMap<bigint, PeerWatermark>;
  keep(id: bigint, held: PeerWatermark): void;
}

/** Returns the saved watermarks by slot. */
export function heldBySlot(
  store: HeldStore | undefined,
  slots: SlotTable,
): Map<Slot, PeerWatermark> {
  return new Map([...(store?.known ?? [])].map(([id, held]) => [slots.slotOf(id), held]));
}

/** Saves the watermarks of `ids` that have changed. */
export function keepHeld(
  store: HeldStore | undefined,
  raft: RawNode,
  slots: SlotTable,
  ids: readonly bigint[],
): void {
  if (store === undefined) return;
  for (const id of ids) {
    const held = raft.peerWatermark(slots.slotOf(id));
    if (held === undefined) continue;
    const kept = store.known.get(id);
    if (kept?.term !== held.term || kept.index !== held.index) store.keep(id, held);
  }
}

/** Advice for the operator of a member that has lost durable state. */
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
