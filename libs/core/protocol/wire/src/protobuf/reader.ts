import { EMPTY_BYTES, decodeUtf8 } from '@conclave/base';
import { failDecode } from './decode-error.js';

/**
 * Reads the protobuf wire format, and accepts the same input as etcd's decoder (gogo).
 *
 * Accepted: unknown fields, groups, overlong varints of up to ten bytes, excess bits in the tenth
 * byte, tags above 32 bits (truncated) and invalid UTF-8.
 *
 * Rejected with `DecodeError`: truncated input, varints of more than ten bytes, negative lengths,
 * field numbers below 1, a wrong wire type for a known field, an unmatched end of group, and
 * nesting deeper than `MESSAGE_DEPTH_MAX`.
 *
 * Invariant: pos <= end <= input length. Inside a nested message, `end` is that message's end.
 */

/**
 * The nesting limit. A nested transaction uses two levels, so 1,000 of them fit, and they take
 * about half of Node.js's default stack. Go's limit of 10,000 would overflow it. With etcd's
 * default of 128 operations per transaction, valid requests are at most 128 deep.
 */
export const MESSAGE_DEPTH_MAX = 2_100;

const EOF = 'unexpected EOF';
const OVERFLOW = 'proto: integer overflow';
const NEGATIVE = 'proto: negative length found during unmarshaling';

const TWO_32 = 0x1_0000_0000;
const SAFE_HIGH = 0x1f_ffff;

/** Scratch space for combining two halves into a bigint. */
const JOIN = new DataView(new ArrayBuffer(8));

/** Maps field numbers to their Go names, for the wrong-wire-type error. */
export type FieldNames = ReadonlyMap<number, string>;

export class Reader {
  readonly bytes: Uint8Array;
  pos: number;
  end: number;
  #depth = 0;
  /** The halves of the last value that `#varint` read. */
  #low = 0;
  #high = 0;

  /** Reads `bytes[lo, hi)`. */
  constructor(bytes: Uint8Array, lo: number, hi: number) {
    if (!(lo >= 0 && lo <= hi && hi <= bytes.length)) failDecode(EOF);
    this.bytes = bytes;
    this.pos = lo;
    this.end = hi;
  }

  /** Returns field number * 8 + wire type. */
  tag(): number {
    const pos = this.pos;
    const b = this.bytes[pos] as number;
    if (b < 0x80) {
      this.pos = pos + 1;
      return b;
    }
    this.#varint();
    const field = (this.#low >>> 3) | (this.#high << 29) | 0;
    return field * 8 + (this.#low & 7);
  }

  bool(): boolean {
    const pos = this.pos;
    if (pos < this.end) {
      const b = this.bytes[pos] as number;
      if (b < 0x80) {
        this.pos = pos + 1;
        return b !== 0;
      }
    }
    this.#varint();
    return (this.#low | this.#high) !== 0;
  }

  /** Also reads enums, and preserves unknown values. */
  int32(): number {
    const pos = this.pos;
    if (pos < this.end) {
      const b = this.bytes[pos] as number;
      if (b < 0x80) {
        this.pos = pos + 1;
        return b;
      }
    }
    this.#varint();
    return this.#low | 0;
  }

  uint32(): number {
    this.#varint();
    return this.#low >>> 0;
  }

  /** A signed 64-bit integer, clamped to +-(2^53 - 1). */
  int64Number(): number {
    const pos = this.pos;
    if (pos < this.end) {
      const b = this.bytes[pos] as number;
      if (b < 0x80) {
        this.pos = pos + 1;
        return b;
      }
    }
    this.#varint();
    const low = this.#low >>> 0;
    const high = this.#high | 0;
    // Floating-point arithmetic would make V8 box this field in every later message of the type.
    if (high === 0 && low < 2 ** 31) return low | 0;
    if (high >= 0) return high > SAFE_HIGH ? Number.MAX_SAFE_INTEGER : high * TWO_32 + low;
    if (high < -SAFE_HIGH - 1 || (high === -SAFE_HIGH - 1 && low === 0)) {
      return Number.MIN_SAFE_INTEGER;
    }
    return high * TWO_32 + low;
  }

  /** An unsigned 64-bit integer, clamped to 2^53 - 1. */
  uint64Number(): number {
    const pos = this.pos;
    if (pos < this.end) {
      const b = this.bytes[pos] as number;
      if (b < 0x80) {
        this.pos = pos + 1;
        return b;
      }
    }
    this.#varint();
    const high = this.#high >>> 0;
    return high > SAFE_HIGH ? Number.MAX_SAFE_INTEGER : high * TWO_32 + (this.#low >>> 0);
  }

  int64(): bigint {
    this.#varint();
    if (this.#high === 0) return BigInt(this.#low >>> 0);
    JOIN.setInt32(0, this.#high);
    JOIN.setInt32(4, this.#low);
    return JOIN.getBigInt64(0);
  }

  uint64(): bigint {
    this.#varint();
    if (this.#high === 0) return BigInt(this.#low >>> 0);
    JOIN.setInt32(0, this.#high);
    JOIN.setInt32(4, this.#low);
    return JOIN.getBigUint64(0);
  }

  /** Returns a view of the input as a plain Uint8Array, even if the input is a Buffer. */
  view(): Uint8Array {
    const length = this.length();
    if (length === 0) return EMPTY_BYTES;
    const bytes = this.bytes;
    const at = this.pos;
    this.pos = at + length;
    return new Uint8Array(bytes.buffer, bytes.byteOffset + at, length);
  }

  string(): string {
    const length = this.length();
    const at = this.pos;
    this.pos = at + length;
    return decodeUtf8(this.bytes, at, at + length);
  }

  /** Reads a length and checks that it fits in the current message. */
  length(): number {
    const pos = this.pos;
    const end = this.end;
    if (pos < end) {
      const b = this.bytes[pos] as number;
      if (b < 0x80) {
        this.pos = pos + 1;
        if (b > end - pos - 1) failDecode(EOF);
        return b;
      }
    }
    this.#varint();
    if (this.#high < 0) failDecode(NEGATIVE);
    const low = this.#low >>> 0;
    if (this.#high !== 0 || low > end - this.pos) failDecode(EOF);
    return low;
  }

  /** Enters a nested message. Pass the result to `leave`. */
  enter(): number {
    const length = this.length();
    if (++this.#depth > MESSAGE_DEPTH_MAX) failDecode('proto: messages nested too deeply');
    const outer = this.end;
    this.end = this.pos + length;
    return outer;
  }

  leave(outer: number): void {
    this.#depth--;
    this.end = outer;
  }

  /** Skips an unknown field, or throws if the tag is invalid for this message. */
  other(tag: number, message: string, fields: FieldNames): void {
    const type = tag & 7;
    const field = (tag - type) / 8;
    if (type === 4) failDecode(`proto: ${message}: wiretype end group for non-group`);
    if (field <= 0) failDecode(`proto: ${message}: illegal tag ${field} (wire type ${type})`);
    const name = fields.get(field);
    if (name !== undefined) failDecode(`proto: wrong wireType = ${type} for field ${name}`);
    this.skip(type);
  }

  /** Skips a value of the given wire type. Groups are skipped without recursion. */
  skip(type: number): void {
    let depth = 0;
    for (;;) {
      if (type === 0) this.#varint();
      else if (type === 1) this.#advance(8);
      else if (type === 2) {
        const length = this.length();
        this.pos += length;
      } else if (type === 3) depth++;
      else if (type === 4) {
        if (depth === 0) failDecode('proto: unexpected end of group');
        depth--;
      } else if (type === 5) this.#advance(4);
      else failDecode(`proto: illegal wireType ${type}`);
      if (depth === 0) return;
      if (this.pos >= this.end) failDecode(EOF);
      this.#varint();
      type = this.#low & 7;
    }
  }

  #advance(count: number): void {
    if (count > this.end - this.pos) failDecode(EOF);
    this.pos += count;
  }

  #varint(): void {
    const bytes = this.bytes;
    const end = this.end;
    let pos = this.pos;
    let low = 0;
    let high = 0;
    for (let shift = 0; ; shift += 7) {
      if (shift >= 70) failDecode(OVERFLOW);
      if (pos >= end) failDecode(EOF);
      const b = bytes[pos++] as number;
      const bits = b & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else if (shift < 63) high |= bits << (shift - 32);
      else high |= bits << 31;
      if (b < 0x80) break;
    }
    this.pos = pos;
    this.#low = low;
    this.#high = high;
  }
}
