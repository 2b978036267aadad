import { assert, assertLt } from '../assert.js';
import { SESSION_WINDOW } from './session-protocol.js';

/**
 * Issues the sequence numbers of one session. `lowest` is the first one that is still in use. It lets members
 * discard the responses that they retain for earlier ones. At most `SESSION_WINDOW` are at or above it.
 *
 * Invariants: lowest <= next. Each sequence number is issued once. `lowest` never passes a write
 * that may still be retried.
 */
export class SequenceWindow {
  #next = 1;
  #lowest = 1;
  /** A ring indexed by sequence number modulo the window. 1 means that the write has finished. */
  readonly #finished = new Uint8Array(SESSION_WINDOW);

  get lowest(): number {
    return this.#lowest;
  }

  hasCapacity(): boolean {
    return this.#next - this.#lowest < SESSION_WINDOW;
  }

  take(): number {
    assert(this.hasCapacity(), 'session window is full');
    return this.#next++;
  }

  /** Records that the write with this sequence number will not be retried. */
  release(sequence: number): void {
    assertLt(sequence, this.#next, 'released sequence number');
    assert(sequence >= this.#lowest, 'sequence number was already released');
    this.#finished[sequence % SESSION_WINDOW] = 1;
    while (this.#lowest < this.#next && this.#finished[this.#lowest % SESSION_WINDOW] === 1) {
      this.#finished[this.#lowest % SESSION_WINDOW] = 0;
      this.#lowest++;
    }
  }
}
