/**
 * Proposals by the index of the entry that was made of them. Those under way lie close together, so a ring
 * finds them by a few bits of the index, where a map would hash, and move what it holds, at each of them.
 *
 * Invariant: a proposal at index i lies in slot i modulo the size of the ring; `size` counts them.
 */
import type { Index } from '@conclave/base';
import type { PendingProposal } from './proposal-table.js';

const SLOTS_FIRST = 1_024;

export class LedProposals {
  size = 0;
  readonly #slotsMax: number;
  #slots: (PendingProposal | null)[] = new Array<null>(SLOTS_FIRST).fill(null);

  /** `slotsMax` is a power of two. */
  constructor(slotsMax: number) {
    this.#slotsMax = slotsMax;
  }

  get(index: Index): PendingProposal | null {
    const found = this.#slots[this.#slotOf(index)] as PendingProposal | null;
    return found !== null && found.index === index ? found : null;
  }

  /** Answers who had to leave for it: one at the same index, or so far away that the ring is too small. */
  set(proposal: PendingProposal): PendingProposal | null {
    const { index } = proposal;
    let at = this.#slotOf(index);
    let before = this.#slots[at] as PendingProposal | null;
    while (before !== null && before.index !== index && this.#slots.length < this.#slotsMax) {
      this.#grow();
      at = this.#slotOf(index);
      before = this.#slots[at] as PendingProposal | null;
    }
    this.#slots[at] = proposal;
    if (before === null) this.size++;
    return before;
  }

  delete(proposal: PendingProposal): boolean {
    if (this.get(proposal.index) !== proposal) return false;
    this.#slots[this.#slotOf(proposal.index)] = null;
    this.size--;
    return true;
  }

  /** In no order. */
  all(): PendingProposal[] {
    return this.size === 0 ? [] : this.#slots.filter((one) => one !== null);
  }

  #slotOf(index: Index): number {
    return index & (this.#slots.length - 1);
  }

  #grow(): void {
    const held = this.all();
    this.#slots = new Array<null>(this.#slots.length * 2).fill(null);
    for (const one of held) this.#slots[this.#slotOf(one.index)] = one;
  }
}
