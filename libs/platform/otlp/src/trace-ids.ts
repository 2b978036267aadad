/**
 * Generates trace and span IDs. They are formatted through a buffer, because converting a number to
 * eight hex digits takes half a microsecond.
 */
import { assertLe } from '@conclave/base';

const TRACE_ID_BYTES = 16;
const SPAN_ID_BYTES = 8;
const WORD_BYTES = 4;
const WORDS = 2 ** 32;

export class TraceIds {
  readonly #random: () => number;
  readonly #bytes = Buffer.alloc(TRACE_ID_BYTES);

  /** `random` returns a number in [0, 1). */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** 32 hex digits, not all zero. */
  trace(): string {
    return this.#draw(TRACE_ID_BYTES);
  }

  /** 16 hex digits, not all zero. */
  span(): string {
    return this.#draw(SPAN_ID_BYTES);
  }

  #draw(length: number): string {
    assertLe(length, this.#bytes.length, 'the ID fits the buffer');
    const last = length - WORD_BYTES;
    for (let at = 0; at < last; at += WORD_BYTES) {
      this.#bytes.writeUInt32BE(Math.floor(this.#random() * WORDS), at);
    }
    // The last word is at least 1, because an all-zero ID is invalid.
    this.#bytes.writeUInt32BE(1 + Math.floor(this.#random() * (WORDS - 1)), last);
    return this.#bytes.toString('hex', 0, length);
  }
}
