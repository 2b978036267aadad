/**
 * The sequence of cluster configurations. Checks that all members apply the same sequence (I5),
 * that quorums of consecutive configurations intersect (I10), and that a removed member never
 * returns (I26).
 */
import type { ConfState } from '@conclave/wire';
import { failSafety } from '../failure.js';
import { quorumsOverlap } from '../quorum-check.js';

type Slots = Parameters<typeof quorumsOverlap>[0];

export class ConfHistory {
  /** By index, ascending. */
  readonly #at = new Map<number, string>();
  #last: { readonly index: number; readonly conf: Slots } | null = null;
  /** The configuration with the highest index, or null before the first one. */
  newest: ConfState | null = null;
  onRemoved: ((id: bigint) => void) | null = null;
  readonly #members = new Set<bigint>();
  readonly #removed = new Set<bigint>();

  /** The IDs of former members. */
  get removed(): ReadonlySet<bigint> {
    return this.#removed;
  }

  /**
   * Records that `owner` applied the entry at `index`. Returns true if it is the first to do
   * so.
   */
  configured(owner: string, index: number, confState: ConfState): boolean {
    const text = formatConfState(confState);
    const known = this.#at.get(index);
    if (known !== undefined) {
      if (known === text) return false;
      failSafety(
        'I5',
        `at index ${index} ${owner} has the configuration ${text}, another had ${known}`,
      );
    }
    const before = this.#last;
    if (before !== null && index < before.index) {
      failSafety(
        'I5',
        `${owner} changes the configuration at index ${index}, but no other member did`,
      );
    }
    const conf = toSlots(confState);
    if (before !== null && !quorumsOverlap(before.conf, conf)) {
      failSafety(
        'I10',
        `the configuration ${text} at index ${index} has a quorum that does not overlap the previous one`,
      );
    }
    this.#at.set(index, text);
    this.#last = { index, conf };
    this.newest = confState;
    this.#trackMembers(index, confState);
    return true;
  }

  #trackMembers(index: number, confState: ConfState): void {
    const present = new Set(memberIds(confState));
    for (const id of present) {
      if (this.#removed.has(id))
        failSafety('I26', `index ${index} adds removed member ${id} again`);
      this.#members.add(id);
    }
    for (const id of this.#members) {
      if (present.has(id) || this.#removed.has(id)) continue;
      this.#removed.add(id);
      this.onRemoved?.(id);
    }
  }
}

export function memberIds(confState: ConfState): bigint[] {
  const { voters, learners, votersOutgoing, learnersNext } = confState;
  return [...voters, ...learners, ...votersOutgoing, ...learnersNext];
}

/** Whether the members that satisfy `has` form a majority of both voter sets. */
export function hasQuorum({ voters, votersOutgoing }: ConfState, has: (id: bigint) => boolean) {
  return [voters, votersOutgoing].every((half) => {
    return half.length === 0 || 2 * half.filter(has).length > half.length;
  });
}

/** Simulated member IDs are small enough to serve as slots. */
function toSlots(confState: ConfState): Slots {
  const small = (ids: readonly bigint[]): number[] => ids.map(Number);
  return {
    voters: small(confState.voters),
    learners: small(confState.learners),
    votersOutgoing: small(confState.votersOutgoing),
    learnersNext: small(confState.learnersNext),
    autoLeave: confState.autoLeave,
  };
}

export function formatConfState({
  voters,
  learners,
  votersOutgoing,
  learnersNext,
}: ConfState): string {
  const list = (ids: readonly bigint[]): string => [...ids].sort().join(',');
  return `(${list(voters)})(${list(votersOutgoing)}) learners (${list(learners)})(${list(learnersNext)})`;
}
