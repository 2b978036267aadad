/**
 * Which keys changed lately: gateways keep answers to gets, and ask which of them still hold. Of a key its
 * `keyHash` is enough, so a change costs two numbers in arrays that are there already.
 *
 * Invariant: all changes behind revision `#from` are here, in order.
 */
import type { Revision } from '@conclave/base';

const CHANGES_MAX = 16_384;
const HASH_BYTES = 4;

export class ChangedKeys {
  readonly #hashes = new Int32Array(CHANGES_MAX);
  readonly #revisions = new Float64Array(CHANGES_MAX);
  #next = 0;
  #size = 0;
  #from: Revision = Number.POSITIVE_INFINITY;

  /** The store is one whose changes up to `revision` nobody here has seen; Infinity: there is none. */
  begin(revision: Revision): void {
    this.#from = revision;
    this.#size = 0;
  }

  add(hash: number, revision: Revision): void {
    const at = this.#next;
    if (this.#size === CHANGES_MAX) this.#from = this.#revisions[at] as Revision;
    else this.#size++;
    this.#hashes[at] = hash;
    this.#revisions[at] = revision;
    this.#next = (at + 1) % CHANGES_MAX;
  }

  /** Four bytes for each change behind `revision`, the lowest first; null: not all are known. */
  since(revision: Revision): Uint8Array | null {
    if (revision < this.#from) return null;
    let count = 0;
    while (count < this.#size && (this.#revisions[this.#at(count)] as Revision) > revision) count++;
    const bytes = new Uint8Array(count * HASH_BYTES);
    for (let i = 0; i < count; i++) {
      const hash = this.#hashes[this.#at(i)] as number;
      for (let k = 0; k < HASH_BYTES; k++) bytes[i * HASH_BYTES + k] = hash >>> (8 * k);
    }
    return bytes;
  }

  /** Where the newest but `count` is. */
  #at(count: number): number {
    return (this.#next - 1 - count + CHANGES_MAX) % CHANGES_MAX;
  }
}
