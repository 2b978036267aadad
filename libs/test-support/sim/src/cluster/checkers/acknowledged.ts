/**
 * Checks that a serving member still has the entries that it acknowledged; a disk rollback must be
 * detected before the member serves. Entries that were never committed may have been overwritten.
 */
import type { Index, Term } from '@conclave/base';
import type { Finding } from './history.js';

/** The log of a serving member. */
export interface Holder {
  readonly name: string;
  readonly lastIndex: Index;
}

export class Acknowledged {
  /** The highest acknowledged index, by member and entry term. */
  readonly #said = new Map<string, Map<Term, Index>>();

  says(name: string, index: Index, term: Term): void {
    const said = this.#said.get(name) ?? new Map<Term, Index>();
    this.#said.set(name, said);
    said.set(term, Math.max(index, said.get(term) ?? 0));
  }

  /**
   * `committedTerm` returns the term of the committed entry at an index, or null if there is none.
   */
  judge({ name, lastIndex }: Holder, committedTerm: (index: Index) => Term | null): Finding | null {
    for (const [term, index] of this.#said.get(name) ?? []) {
      if (index <= lastIndex || committedTerm(index) !== term) continue;
      const text = `${name} serves with a log up to ${lastIndex} and had acknowledged ${index}`;
      return { rule: 'I27', text };
    }
    return null;
  }
}
