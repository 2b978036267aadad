/**
 * Encodes one slice of a response, whose size is known, as a list of chunks.
 *
 * Records are copied into chunks, and only a large record becomes a chunk of its own. Referencing
 * small records would retain cache segments or engine buffers until a slow client has read them,
 * which costs more in garbage collection than the copies do.
 */
import { EMPTY_BYTES, assertEq } from '@conclave/base';
import type { Slab } from './slab.js';
import { varintSize, writeVarint } from './varint.js';

const CHUNK_BYTES = 64 * 1024;
/** Records up to this size are cheaper to copy than to reference. */
const COPY_BYTES_MAX = 16 * 1024;
/** The size of a chunk that starts with the prefix of a large record. */
const PREFIX_CHUNK_BYTES = 64;

export class ChunkedBody {
  readonly #slab: Slab;
  readonly #chunks: Uint8Array[] = [];
  /** The bytes that have not been added yet. */
  #left: number;
  #chunk: Uint8Array = EMPTY_BYTES;
  /** `#chunk[#from, #at)` has been written but is not yet in `#chunks`. */
  #from = 0;
  #at = 0;

  constructor(slab: Slab, bytes: number) {
    this.#slab = slab;
    this.#left = bytes;
  }

  addRecord(tag: number, record: Uint8Array): void {
    const { length } = record;
    const prefixBytes = 1 + varintSize(length);
    const isCopied = length <= COPY_BYTES_MAX;
    if (isCopied) this.#reserve(prefixBytes + length, CHUNK_BYTES);
    else this.#reserve(prefixBytes, PREFIX_CHUNK_BYTES);
    this.#chunk[this.#at] = tag;
    this.#at = writeVarint(this.#chunk, this.#at + 1, length);
    if (isCopied) return this.#copy(record);
    this.#cut();
    this.#chunks.push(record);
    this.#left -= length;
  }

  /** Adds encoded fields. */
  addFields(fields: Uint8Array): void {
    this.#reserve(fields.length, Math.max(fields.length, CHUNK_BYTES));
    this.#copy(fields);
  }

  finish(): Uint8Array[] {
    assertEq(this.#left, 0, 'a slice has the measured size');
    this.#cut();
    return this.#chunks;
  }

  #copy(bytes: Uint8Array): void {
    this.#chunk.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  #reserve(bytes: number, chunkBytes: number): void {
    if (this.#at + bytes > this.#chunk.length) {
      this.#cut();
      this.#chunk = this.#slab.allocate(Math.min(this.#left, chunkBytes));
      this.#from = 0;
      this.#at = 0;
    }
    this.#left -= bytes;
  }

  #cut(): void {
    if (this.#at === this.#from) return;
    const isWhole = this.#at - this.#from === this.#chunk.length;
    this.#chunks.push(isWhole ? this.#chunk : this.#chunk.subarray(this.#from, this.#at));
    this.#from = this.#at;
  }
}
