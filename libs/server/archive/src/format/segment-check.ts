import type { Index, Revision } from '@conclave/base';
import type { Mark, Segment } from './segment.js';

export interface ReplayedState {
  readonly appliedIndex: Index;
  readonly store: { readonly revision: Revision; readonly writeChecksum: number };
}

/**
 * Verifies that replaying a segment writes the same revisions and records as the cluster did.
 * Create it before the first entry of the segment that the state machine has yet to apply.
 */
export class SegmentCheck {
  readonly #marks: readonly Mark[];
  readonly #machine: ReplayedState;
  #next: number;
  /** The store's checksum at the previous mark. Null if the replay started after that mark. */
  #base: number | null;

  constructor({ entries, marks }: Segment, machine: ReplayedState) {
    this.#marks = marks;
    this.#machine = machine;
    this.#next = marks.findIndex(({ index }) => index > machine.appliedIndex);
    const start = marks[this.#next - 1]?.index ?? (entries[0]?.index ?? 0) - 1;
    this.#base = start === machine.appliedIndex ? machine.store.writeChecksum : null;
  }

  /** Call this after each entry. Returns an error message, or null. */
  applied(): string | null {
    const { appliedIndex, store } = this.#machine;
    const mark = this.#marks[this.#next];
    if (mark?.index !== appliedIndex) return null;
    const base = this.#base;
    this.#base = store.writeChecksum;
    this.#next++;
    if (
      mark.checksum === null ? store.revision < mark.revision : store.revision !== mark.revision
    ) {
      return `entry ${appliedIndex} leads to revision ${store.revision}, but the cluster was at ${mark.revision}`;
    }
    if (mark.checksum === null || base === null) return null;
    const checksum = (store.writeChecksum - base) >>> 0;
    if (checksum === mark.checksum) return null;
    return `the changes up to revision ${mark.revision} have checksum ${checksum}, but the cluster recorded ${mark.checksum}`;
  }
}
