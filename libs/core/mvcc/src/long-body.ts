/**
 * The body of a Range with many bytes, in pieces: it is never put together in one array, and grows slice by
 * slice.
 *
 * Rows are written one after another into chunks; only a large record is a piece by itself. A record that
 * was merely referred to would hold the segment of a cache, or an array of the engine's, until a slow
 * reader has it; many arrays that live so long cost the garbage collector more than the copies.
 */
import { LongMessage } from '@conclave/base';
import { RANGE_KVS, writeRangeEnd } from './response.js';
import { writeVarint } from './varint.js';

const CHUNK_BYTES = 64 * 1024;
/** To copy so much costs less than to keep it apart. */
const COPY_BYTES_MAX = 16 * 1024;
/** Of a row without its record, and of what stands behind all rows. */
const HEAD_BYTES_MAX = 16;

export class LongBody {
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;
  #chunk = new Uint8Array(CHUNK_BYTES);
  /** `#chunk[#from, #at)` is written and in no piece yet. */
  #from = 0;
  #at = 0;

  add(record: Uint8Array): void {
    const { length } = record;
    const isCopied = length <= COPY_BYTES_MAX;
    this.#reserve(HEAD_BYTES_MAX + (isCopied ? length : 0));
    const chunk = this.#chunk;
    chunk[this.#at] = RANGE_KVS;
    this.#at = writeVarint(chunk, this.#at + 1, length);
    if (isCopied) {
      chunk.set(record, this.#at);
      this.#at += length;
      return;
    }
    this.#cut();
    this.#pieces.push(record);
    this.#bytes += length;
  }

  finish(more: boolean, count: number): LongMessage {
    this.#reserve(HEAD_BYTES_MAX);
    this.#at = writeRangeEnd(this.#chunk, this.#at, more, count);
    this.#cut();
    return new LongMessage(this.#pieces, this.#bytes);
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= CHUNK_BYTES) return;
    this.#cut();
    this.#chunk = new Uint8Array(CHUNK_BYTES);
    this.#from = 0;
    this.#at = 0;
  }

  #cut(): void {
    if (this.#at === this.#from) return;
    this.#pieces.push(this.#chunk.subarray(this.#from, this.#at));
    this.#bytes += this.#at - this.#from;
    this.#from = this.#at;
  }
}
