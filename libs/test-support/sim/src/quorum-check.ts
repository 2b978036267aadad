/** Brute-force quorum checks, deliberately independent of the implementation in `raft`. */
import type { SlotConfState } from '@conclave/raft';

/** Whether the slots that satisfy `has` form a majority of both voter sets. */
export function reachesQuorum(
  { voters, votersOutgoing }: SlotConfState,
  has: (slot: number) => boolean,
): boolean {
  return reachesMajority(voters, has) && reachesMajority(votersOutgoing, has);
}

function reachesMajority(voters: readonly number[], has: (slot: number) => boolean): boolean {
  if (voters.length === 0) return true;
  let n = 0;
  for (const slot of voters) if (has(slot)) n++;
  return n * 2 > voters.length;
}

/** Whether every quorum of `a` intersects every quorum of `b`. Tries all subsets. */
export function quorumsOverlap(a: SlotConfState, b: SlotConfState): boolean {
  const all = new Set([...a.voters, ...a.votersOutgoing, ...b.voters, ...b.votersOutgoing]);
  const slots = [...all];
  for (let set = 0; set < 1 << slots.length; set++) {
    const inside = (slot: number): boolean => (set & (1 << slots.indexOf(slot))) !== 0;
    if (reachesQuorum(a, inside) && reachesQuorum(b, (slot) => !inside(slot))) return false;
  }
  return true;
}
