/**
 * Writes a response body in chunks, to distinguish a slow client from a stalled one. If no chunk is
 * flushed for `stalledMs`, the connection is closed.
 *
 * Invariant: `bytes` counts what has been pushed but not yet accepted by the kernel.
 */
import type { ServerResponse } from 'node:http';

const PIECE_BYTES = 64 * 1024;
/** One is being written, and the next is ready. */
const PIECES_AT_ONCE = 2;

export class HttpOutput {
  bytes = 0;
  readonly #response: ServerResponse;
  readonly #stalledMs: number;
  readonly #taken: () => void;
  #line: Buffer[] = [];
  #writing = 0;
  #isEnding = false;
  #stalled: NodeJS.Timeout | null = null;

  /** `onFlushed` is called whenever `bytes` decreases. */
  constructor(response: ServerResponse, stalledMs: number, taken: () => void) {
    this.#response = response;
    this.#stalledMs = stalledMs;
    this.#taken = taken;
  }

  /** Takes ownership of the buffer. */
  push(piece: string | Buffer): void {
    const bytes = typeof piece === 'string' ? Buffer.from(piece) : piece;
    this.bytes += bytes.length;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      this.#line.push(bytes.subarray(at, at + PIECE_BYTES));
    }
    this.#write();
  }

  /** Ends the response once everything is flushed. */
  end(): void {
    this.#isEnding = true;
    this.#write();
  }

  /** Discards the queued chunks. */
  clear(): void {
    this.#line = [];
    this.#rest();
  }

  #write(): void {
    while (this.#writing < PIECES_AT_ONCE && this.#line.length > 0) {
      const piece = this.#nextPiece();
      this.#writing++;
      this.#response.write(piece, () => this.#wrote(piece.length));
    }
    if (this.#writing > 0) {
      this.#stalled ??= setTimeout(() => this.#response.destroy(), this.#stalledMs).unref();
    } else if (this.#isEnding) {
      this.#isEnding = false;
      this.#response.end();
    }
  }

  /** Coalesces small chunks. */
  #nextPiece(): Buffer {
    let count = 0;
    let bytes = 0;
    while (count < this.#line.length && bytes < PIECE_BYTES) {
      bytes += (this.#line[count++] as Buffer).length;
    }
    const pieces = this.#line.splice(0, count);
    return count === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces, bytes);
  }

  #wrote(length: number): void {
    this.#writing--;
    this.bytes -= length;
    this.#rest();
    this.#write();
    this.#taken();
  }

  #rest(): void {
    if (this.#stalled !== null) clearTimeout(this.#stalled);
    this.#stalled = null;
  }
}
