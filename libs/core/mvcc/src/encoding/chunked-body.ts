/**
 * Builds a large Range response incrementally, as a list of chunks.
 *
 * Records are copied into chunks, and only a large record becomes a chunk of its own. Referencing
 * small records would retain cache segments or engine buffers until a slow client has read them,
 * which costs more in garbage collection than the copies do.
 */
import { ChunkedMessage } from '@conclave/base';
import { RANGE_KVS, writeRangeEnd } from './response.js';
import { writeVarint } from './varint.js';

const CHUNK_BYTES = 64 * 1024;
/** Records up to this size are cheaper to copy than to reference. */
const COPY_BYTES_MAX = 16 * 1024;
/** Upper bound on a record's tag and length, and on the trailing `more` and `count` fields. */
const OVERHEAD_BYTES_MAX = 16;

export class ChunkedBody {
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  #chunk = new Uint8Array(CHUNK_BYTES);
  /** `#chunk[#from, #at)` has been written but is not yet in `#chunks`. */
  #from = 0;
  #at = 0;

  add(record: Uint8Array): void {
    const { length } = record;
    const isCopied = length <= COPY_BYTES_MAX;
    this.#reserve(OVERHEAD_BYTES_MAX + (isCopied ? length : 0));
    const chunk = this.#chunk;
    chunk[this.#at] = RANGE_KVS;
    this.#at = writeVarint(chunk, this.#at + 1, length);
    if (isCopied) {
      chunk.set(record, this.#at);
      this.#at += length;
      return;
    }
    this.#cut();
    this.#chunks.push(record);
    this.#bytes += length;
  }

  finish(more: boolean, count: number): ChunkedMessage {
    this.#reserve(OVERHEAD_BYTES_MAX);
    this.#at = writeRangeEnd(this.#chunk, this.#at, more, count);
    this.#cut();
    return new ChunkedMessage(this.#chunks, this.#bytes);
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
    this.#chunks.push(this.#chunk.subarray(this.#from, this.#at));
    this.#bytes += this.#at - this.#from;
    this.#from = this.#at;
  }
}
