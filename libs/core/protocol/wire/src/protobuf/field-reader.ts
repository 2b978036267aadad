/**
 * Splits a protobuf message that is still arriving into its fields. The message must come from a
 * member, and contain only varint and length-delimited fields with one-byte tags.
 */
import { type ChunkedMessage, EMPTY_BYTES, concatBytes } from '@conclave/base';
import { WireType } from './field-scanner.js';
import { Reader } from './reader.js';

const READ_BYTES = 64 * 1024;
/** A tag and the longest varint. */
const PREFIX_BYTES_MAX = 11;

export interface FieldPrefix {
  readonly tag: number;
  /** The size of the tag and the varint that follows it. */
  readonly prefixBytes: number;
  /** The size of the whole field. */
  readonly bytes: number;
}

export class FieldReader {
  /** The number of bytes that have been taken. */
  offset = 0;
  readonly #message: ChunkedMessage;
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  constructor(message: ChunkedMessage) {
    this.#message = message;
  }

  get isDone(): boolean {
    return this.offset === this.#message.length;
  }

  /** Describes the next field, or returns null if there is none or its start has not arrived. */
  peek(): FieldPrefix | null {
    const bytes = this.#buffer(Math.min(PREFIX_BYTES_MAX, this.#message.length - this.offset));
    if (bytes === null || bytes.length === 0) return null;
    const reader = new Reader(bytes, 0, bytes.length);
    const tag = reader.tag();
    const value = reader.int64Number();
    const length = (tag & 7) === WireType.LENGTH_DELIMITED ? value : 0;
    return { tag, prefixBytes: reader.pos, bytes: reader.pos + length };
  }

  /** Returns the next `length` bytes, or null if they have not all arrived. */
  take(length: number): Uint8Array | null {
    const bytes = this.#buffer(length);
    if (bytes === null) return null;
    if (bytes.length === length) this.#chunks.shift();
    else this.#chunks[0] = bytes.subarray(length);
    this.#bytes -= length;
    this.offset += length;
    return bytes.subarray(0, length);
  }

  /** Returns an array that starts with the next `length` bytes, or null. */
  #buffer(length: number): Uint8Array | null {
    while (this.#bytes < length && this.#message.available > 0) {
      const chunk = this.#message.next(READ_BYTES);
      this.#chunks.push(chunk);
      this.#bytes += chunk.length;
    }
    if (this.#bytes < length) return null;
    if ((this.#chunks[0]?.length ?? 0) < length) this.#joinFirst(length);
    return this.#chunks[0] ?? EMPTY_BYTES;
  }

  /** Copies only the first `length` bytes, so that the fields after them remain views. */
  #joinFirst(length: number): void {
    const chunks = this.#chunks;
    let count = 0;
    let excess = -length;
    while (excess < 0) excess += (chunks[count++] as Uint8Array).length;
    const last = chunks[count - 1] as Uint8Array;
    const end = last.length - excess;
    const joined = concatBytes([...chunks.slice(0, count - 1), last.subarray(0, end)]);
    this.#chunks = [joined, ...(excess > 0 ? [last.subarray(end)] : []), ...chunks.slice(count)];
  }
}
