/**
 * A ring buffer of recently changed keys, which gateways use to validate their cached reads. Only
 * the `keyHash` and the revision are stored, so recording a change does not allocate.
 *
 * Invariant: the buffer holds every change after revision `#from`, in order.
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

  /** Discards all changes and starts recording after `revision`. Infinity means not loaded. */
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

  /**
   * Returns the 4-byte little-endian key hash of each change after `revision`, or null if some of
   * those changes are no longer in the buffer.
   */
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

  /** Returns the position of the entry `count` steps before the newest. */
  #at(count: number): number {
    return (this.#next - 1 - count + CHANGES_MAX) % CHANGES_MAX;
  }
}
