/**
 * Pending proposals by the index of their entry. These indexes are close together, so a ring buffer
 * is cheaper than a Map, which would hash and rehash.
 *
 * Invariant: a proposal with index i is in slot i modulo the ring size.
 */
import type { Index } from '@conclave/base';

const SLOTS_FIRST = 1_024;

export class ProposalRing<T extends { readonly index: Index }> {
  size = 0;
  readonly #slotsMax: number;
  #slots: (T | null)[] = new Array<null>(SLOTS_FIRST).fill(null);

  /** `slotsMax` must be a power of two. */
  constructor(slotsMax: number) {
    this.#slotsMax = slotsMax;
  }

  get(index: Index): T | null {
    const found = this.#slots[this.#slotOf(index)] as T | null;
    return found !== null && found.index === index ? found : null;
  }

  /** Returns the displaced proposal, which has the same index or collides in a full-size ring. */
  set(proposal: T): T | null {
    const { index } = proposal;
    let at = this.#slotOf(index);
    let before = this.#slots[at] as T | null;
    while (before !== null && before.index !== index && this.#slots.length < this.#slotsMax) {
      this.#grow();
      at = this.#slotOf(index);
      before = this.#slots[at] as T | null;
    }
    this.#slots[at] = proposal;
    if (before === null) this.size++;
    return before;
  }

  delete(proposal: T): boolean {
    if (this.get(proposal.index) !== proposal) return false;
    this.#slots[this.#slotOf(proposal.index)] = null;
    this.size--;
    return true;
  }

  /** Returns the proposals in no particular order. */
  all(): T[] {
    return this.size === 0 ? [] : this.#slots.filter((proposal) => proposal !== null);
  }

  #slotOf(index: Index): number {
    return index & (this.#slots.length - 1);
  }

  #grow(): void {
    const proposals = this.all();
    this.#slots = new Array<null>(this.#slots.length * 2).fill(null);
    for (const proposal of proposals) this.#slots[this.#slotOf(proposal.index)] = proposal;
  }
}
