/** Reads protobuf fields without a schema. Truncated or invalid input yields null. */
import { toHex } from '@conclave/base';
import { FieldScanner, Reader, WireType } from '@conclave/wire';

/** A varint, a fixed-width field in hex, or the bytes of a length-delimited field. */
export type FieldContent = bigint | string | Uint8Array;

export interface Field {
  readonly number: number;
  readonly content: FieldContent;
}

export class RawMessageReader {
  readonly #bytes: Uint8Array;
  readonly #scanner: FieldScanner;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#scanner = new FieldScanner(bytes);
  }

  get isAtEnd(): boolean {
    return this.#scanner.at === this.#bytes.length;
  }

  field(): Field | null {
    return this.#scanner.next() ? { number: this.#scanner.field, content: this.#content() } : null;
  }

  #content(): FieldContent {
    const { wireType, valueAt, at, lo, hi } = this.#scanner;
    if (wireType === WireType.LENGTH_DELIMITED) return this.#bytes.subarray(lo, hi);
    if (wireType === WireType.VARINT) return new Reader(this.#bytes, valueAt, at).uint64();
    return `0x${toHex(Uint8Array.from(this.#bytes.subarray(valueAt, at)).reverse())}`;
  }
}
