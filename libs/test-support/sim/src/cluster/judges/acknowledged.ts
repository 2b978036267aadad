/**
 * A member that serves still has what it acknowledged to others: a disk that went back in time must be
 * found out before. Entries that were overwritten since, because they were never committed, do not
 * count.
 */
import type { Index, Term } from '@conclave/base';
import type { Finding } from './history.js';

/** What the judge looks at of a member that serves. */
export interface Holder {
  readonly name: string;
  readonly lastIndex: Index;
}

export class Acknowledged {
  /** By member, and by term of the entry: the last index that it said it had. */
  readonly #said = new Map<string, Map<Term, Index>>();

  says(name: string, index: Index, term: Term): void {
    const said = this.#said.get(name) ?? new Map<Term, Index>();
    this.#said.set(name, said);
    said.set(term, Math.max(index, said.get(term) ?? 0));
  }

  /** `committedTerm`: of the entry that is committed at an index; null: none is. */
  judge({ name, lastIndex }: Holder, committedTerm: (index: Index) => Term | null): Finding | null {
    for (const [term, index] of this.#said.get(name) ?? []) {
      if (index <= lastIndex || committedTerm(index) !== term) continue;
      const text = `${name} serves with a log up to ${lastIndex} and had acknowledged ${index}`;
      return { rule: 'I27', text };
    }
    return null;
  }
}
