/** Reads protobuf fields without a schema. Truncated or invalid input yields null. */
import { toHex } from '@conclave/base';

/** A varint, a fixed-width field in hex, or the bytes of a length-delimited field. */
export type FieldContent = bigint | string | Uint8Array;

export interface Field {
  readonly number: number;
  readonly content: FieldContent;
}

const TAG_MAX = 1n << 32n;

export class RawMessageReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  field(): Field | null {
    const tag = this.#varint();
    if (tag === null || tag >= TAG_MAX || tag < 8n) return null;
    const content = this.#content(Number(tag & 7n));
    return content === null ? null : { number: Number(tag >> 3n), content };
  }

  #content(wireType: number): FieldContent | null {
    switch (wireType) {
      case 0:
        return this.#varint();
      case 1:
        return this.#fixed(8);
      case 2:
        return this.#lengthDelimited();
      case 5:
        return this.#fixed(4);
      // Groups are deprecated and not supported.
      default:
        return null;
    }
  }

  #varint(): bigint | null {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) return null;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    return null;
  }

  #lengthDelimited(): Uint8Array | null {
    const length = this.#varint();
    if (length === null || length > BigInt(this.#bytes.length - this.#at)) return null;
    return this.#take(Number(length));
  }

  #fixed(size: number): string | null {
    if (this.#bytes.length - this.#at < size) return null;
    return `0x${toHex(this.#take(size).slice().reverse())}`;
  }

  #take(size: number): Uint8Array {
    this.#at += size;
    return this.#bytes.subarray(this.#at - size, this.#at);
  }
}
