/**
 * A large message as a list of chunks that stay where they were stored or received. Each chunk is
 * copied at most once, into the transport's buffer, and is released when it is consumed.
 */
import { assertLe } from '../assert.js';
import { EMPTY_BYTES } from '../bytes.js';

/** A chunk with at least this many bytes left is returned as a view. */
const VIEW_BYTES_MIN = 32 * 1024;

export class ChunkedMessage {
  /** The total size, including consumed bytes. */
  length: number;
  readonly #chunks: Uint8Array[];
  #next = 0;
  /** The bytes already consumed from the next chunk. */
  #at = 0;
  #left: number;

  /** Takes ownership of the array. The chunks must not change, and `length` is their total size. */
  constructor(chunks: Uint8Array[], length: number) {
    this.#chunks = chunks;
    this.length = length;
    this.#left = length;
  }

  /** The number of bytes that can be read now. */
  get available(): number {
    return this.#left;
  }

  /** Inserts `first` at the start. The message must be unread. */
  prepend(first: Uint8Array): this {
    this.#chunks.unshift(first);
    this.length += first.length;
    this.#left += first.length;
    return this;
  }

  /** The first chunk, which holds the response header. Valid only before reading. */
  get firstChunk(): Uint8Array {
    return this.#chunks[0] ?? EMPTY_BYTES;
  }

  /** Copies the next `length` bytes to `out` at offset `from`. */
  take(out: Uint8Array, from: number, length: number): void {
    assertLe(length, this.#left, 'read past the end of a chunked message');
    this.#left -= length;
    const chunks = this.#chunks;
    const end = from + length;
    for (let at = from; at < end;) {
      const chunk = chunks[this.#next] as Uint8Array;
      const n = Math.min(chunk.length - this.#at, end - at);
      out.set(n === chunk.length ? chunk : chunk.subarray(this.#at, this.#at + n), at);
      at += n;
      this.#at += n;
      if (this.#at < chunk.length) break;
      chunks[this.#next++] = EMPTY_BYTES;
      this.#at = 0;
    }
    this.consumed(length);
  }

  /** Returns a copy of the next `length` bytes. */
  cut(length: number): Uint8Array {
    const out = new Uint8Array(length);
    this.take(out, 0, length);
    return out;
  }

  /**
   * Returns up to `max` bytes, and at least one unless none is available. The result is a
   * view of a large chunk or a copy of consecutive small ones.
   */
  next(max: number): Uint8Array {
    const chunks = this.#chunks;
    let length = 0;
    for (let i = this.#next; i < chunks.length && length < max; i++) {
      const chunk = chunks[i] as Uint8Array;
      const left = i === this.#next ? chunk.length - this.#at : chunk.length;
      if (left >= VIEW_BYTES_MIN) {
        if (length > 0) break;
        return this.#view(i, Math.min(left, max));
      }
      length += left;
    }
    return this.cut(Math.min(length, max));
  }

  /** Returns a view of the next `length` bytes, which must all be in chunk `at`. */
  #view(at: number, length: number): Uint8Array {
    const chunk = this.#chunks[at] as Uint8Array;
    const from = at === this.#next ? this.#at : 0;
    this.#next = at;
    this.#at = from + length;
    this.#left -= length;
    if (this.#at === chunk.length) {
      this.#chunks[this.#next++] = EMPTY_BYTES;
      this.#at = 0;
    }
    this.consumed(length);
    return chunk.subarray(from, from + length);
  }

  /** Returns the available bytes as one array. */
  join(): Uint8Array {
    return this.cut(this.#left);
  }

  protected append(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#left += chunk.length;
  }

  /** Drops the unread chunks. */
  protected discard(): void {
    this.#chunks.length = this.#next;
    this.#at = 0;
    this.#left = 0;
  }

  /** Runs after `bytes` were read. */
  protected consumed(_bytes: number): void {}
}
