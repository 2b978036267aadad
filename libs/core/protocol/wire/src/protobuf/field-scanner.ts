import { DecodeError } from './decode-error.js';
import { Reader } from './reader.js';

export const WireType = { VARINT: 0, LENGTH_DELIMITED: 2, GROUP: 3 } as const;

/**
 * Iterates over the fields in `bytes[lo, hi)` without a schema and without allocating. Malformed input
 * ends the iteration and sets `bad`. Groups, which are deprecated, count as malformed.
 */
export class FieldScanner {
  /** The number of the current field. */
  field = 0;
  wireType = 0;
  /** The offsets of the current field's tag, and of the byte after the tag. */
  tagAt = 0;
  valueAt = 0;
  /** The contents of a length-delimited field are `[lo, hi)`. Both are 0 for other wire types. */
  lo = 0;
  hi = 0;
  /** A varint field as an int64, clamped to the safe integers. It is 0 for other wire types. */
  value = 0;
  bad = false;
  readonly #reader: Reader;

  constructor(bytes: Uint8Array, lo = 0, hi = bytes.length) {
    this.#reader = new Reader(bytes, lo, hi);
  }

  /** The offset after the current field. */
  get at(): number {
    return this.#reader.pos;
  }

  /** Advances to the next field. Returns false at the end or if the input is malformed. */
  next(): boolean {
    if (this.bad || this.#reader.pos >= this.#reader.end) return false;
    try {
      this.#read(this.#reader);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.bad = true;
    }
    return !this.bad;
  }

  #read(reader: Reader): void {
    this.tagAt = reader.pos;
    this.lo = this.hi = this.value = 0;
    const tag = reader.int64Number();
    const type = tag & 7;
    this.field = tag >>> 3;
    this.wireType = type;
    this.valueAt = reader.pos;
    if (tag < 8 || tag >= 2 ** 32 || type === WireType.GROUP) this.bad = true;
    else if (type === WireType.VARINT) this.value = reader.int64Number();
    else if (type === WireType.LENGTH_DELIMITED) {
      const length = reader.length();
      this.lo = reader.pos;
      this.hi = reader.pos += length;
    } else reader.skip(type);
  }
}
