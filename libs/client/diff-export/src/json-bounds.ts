/**
 * Limits the nesting and the width of JSON values while their bytes arrive. A few bytes of brackets
 * become an object, so a limit on the length alone would let `JSON.parse` take gigabytes.
 */

const DEPTH_MAX = 32;
/** More than the keys of any supported format that fit into the longest value. */
const ITEMS_MAX = 8_000_000;

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

export class JsonBounds {
  /** The opening brackets of the open objects and arrays. */
  readonly #open: number[] = [];
  /** The items of all arrays, and the objects and arrays in fields, of the value in progress. */
  #items = 0;
  #isInString = false;
  #isEscaped = false;

  /** Takes the next UTF-8 bytes, and returns the limit that they exceed. It does not check the grammar. */
  add(bytes: Uint8Array): string | null {
    const open = this.#open;
    for (let at = 0; at < bytes.length; at++) {
      const byte = bytes[at] as number;
      if (this.#isInString) {
        this.#isInString = byte !== QUOTE || this.#isEscaped;
        this.#isEscaped = byte === BACKSLASH && !this.#isEscaped;
      } else if (byte === QUOTE) this.#isInString = true;
      else if (byte === COMMA) {
        if (open.at(-1) === OPEN_ARRAY) this.#items++;
      } else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
        if (open.length === 0) this.#items = 0;
        if (open.at(-1) !== OPEN_ARRAY || byte === OPEN_ARRAY) this.#items++;
        if (open.push(byte) > DEPTH_MAX) return `more than ${DEPTH_MAX} levels of nesting`;
      } else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) open.pop();
      if (this.#items > ITEMS_MAX) return 'the JSON value has more than 8,000,000 items';
    }
    return null;
  }
}
