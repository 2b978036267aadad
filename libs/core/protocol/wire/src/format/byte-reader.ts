import { EMPTY_BYTES, NUMBER_MAX, decodeUtf8 } from '@conclave/base';
import { failDecode } from '../protobuf/decode-error.js';

/**
 * A strict reader for Conclave's own formats (Raft frames, link frames and log records). A value
 * out of range, truncated input and trailing bytes each throw `DecodeError`. Lengths and counts are
 * checked against the input before anything is allocated.
 */
export class ByteReader {
  readonly bytes: Uint8Array;
  pos: number;
  end: number;
  /** The name of the format, for error messages. */
  readonly formatName: string;

  /** Reads `bytes[lo, hi)`. */
  constructor(bytes: Uint8Array, formatName: string, lo = 0, hi = bytes.length) {
    this.bytes = bytes;
    this.formatName = formatName;
    this.pos = lo;
    this.end = hi;
    if (!(lo >= 0 && lo <= hi && hi <= bytes.length)) this.fail('range outside the input');
  }

  get remaining(): number {
    return this.end - this.pos;
  }

  fail(problem: string): never {
    return failDecode(`${this.formatName}: ${problem}`);
  }

  /** Reads and checks the format version, which is the first byte of every format. */
  format(known: number): void {
    const format = this.u8();
    if (format !== known) this.fail(`unsupported format ${format} (expected ${known})`);
  }

  u8(): number {
    if (this.pos >= this.end) this.fail('unexpected end of input');
    return this.bytes[this.pos++] as number;
  }

  /** Reads a byte that must be less than `limit`. */
  u8Below(limit: number, name: string): number {
    const value = this.u8();
    if (value >= limit) this.fail(`unknown ${name} ${value}`);
    return value;
  }

  bool(): boolean {
    return this.u8Below(2, 'boolean') === 1;
  }

  /** Little-endian, unsigned. */
  u32(): number {
    const p = this.#take(4);
    const b = this.bytes;
    return (
      ((b[p] as number) |
        ((b[p + 1] as number) << 8) |
        ((b[p + 2] as number) << 16) |
        ((b[p + 3] as number) << 24)) >>>
      0
    );
  }

  /** Unsigned and little-endian. */
  u64(): bigint {
    const low = this.u32();
    const high = this.u32();
    return high === 0 ? BigInt(low) : (BigInt(high) << 32n) | BigInt(low);
  }

  /** Reads a varint in [0, max] and rejects overlong encodings. `max` must be a safe integer. */
  number(max: number = NUMBER_MAX): number {
    let value = 0;
    let factor = 1;
    for (let i = 0; i < 8; i++) {
      const b = this.u8();
      value += (b & 0x7f) * factor;
      if (b < 0x80) {
        if (b === 0 && i > 0) this.fail('overlong varint');
        if (value > max) this.fail(`number exceeds ${max}`);
        return value;
      }
      factor *= 0x80;
    }
    return this.fail(`number exceeds ${max}`);
  }

  /** Returns a view of the next `length` bytes. */
  raw(length: number): Uint8Array {
    if (length === 0) return EMPTY_BYTES;
    const at = this.#take(length);
    return new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + at, length);
  }

  /** Returns a view of a length-prefixed field of at most `max` bytes. */
  view(max: number): Uint8Array {
    return this.raw(this.#length(max));
  }

  /** Reads a length-prefixed UTF-8 string of at most `max` bytes. */
  string(max: number): string {
    const length = this.#length(max);
    const at = this.#take(length);
    return decodeUtf8(this.bytes, at, at + length);
  }

  /** Reads an element count, and checks that the input has `bytesMin` bytes for each element. */
  count(max: number, bytesMin: number): number {
    const count = this.number(max);
    if (count * bytesMin > this.remaining) this.fail('count exceeds the remaining input');
    return count;
  }

  /** Throws if any input remains. */
  finish(): void {
    if (this.pos !== this.end) this.fail(`${this.end - this.pos} trailing bytes`);
  }

  #length(max: number): number {
    const length = this.number();
    if (length > max) this.fail(`length ${length} exceeds ${max}`);
    if (length > this.remaining) this.fail('unexpected end of input');
    return length;
  }

  #take(length: number): number {
    const at = this.pos;
    if (length > this.end - at) this.fail('unexpected end of input');
    this.pos = at + length;
    return at;
  }
}
