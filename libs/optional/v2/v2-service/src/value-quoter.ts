/**
 * Quotes the long values of an event before its entry is applied, so that the member can yield in
 * between. It is only a cache: the result does not depend on what was prepared.
 */
import { announcePart, quotedBytes, textSlices } from '@conclave/base';

/** About 10 ms for text that consists of escapes. */
const SLICES_PER_STEP = 16;

class Quotation {
  readonly value: string;
  readonly parts: Uint8Array[] = [];
  readonly #slices: Iterator<string, void>;

  constructor(value: string) {
    this.value = value;
    this.#slices = textSlices(value);
  }

  /** Returns true if `parts` is complete. */
  advance(slicesMax: number): boolean {
    for (let i = 0; i < slicesMax; i++) {
      const slice = this.#slices.next();
      if (slice.done === true) return true;
      const quoted = quotedBytes(slice.value);
      announcePart(slice.value.length + quoted.length);
      this.parts.push(quoted.subarray(1, -1));
    }
    return false;
  }
}

export class ValueQuoter {
  #prepared: readonly Quotation[] = [];

  /** Does a bounded amount of work, and returns true once all values are quoted. */
  prepare(values: readonly string[]): boolean {
    this.#prepared = values.map((value) => this.#quotationOf(value));
    return this.#prepared.every((one) => one.advance(SLICES_PER_STEP));
  }

  /** Returns the JSON of `value` without its quotation marks. */
  quote(value: string): readonly Uint8Array[] {
    const quotation = this.#quotationOf(value);
    quotation.advance(Infinity);
    return quotation.parts;
  }

  clear(): void {
    this.#prepared = [];
  }

  #quotationOf(value: string): Quotation {
    return this.#prepared.find((one) => one.value === value) ?? new Quotation(value);
  }
}
