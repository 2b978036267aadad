/**
 * Writes a response body in chunks, to distinguish a slow client from a stalled one. If no chunk is
 * flushed for `stalledMs`, the connection is closed, unless `mayPause` returns true.
 *
 * Invariant: `bytes` counts what has been pushed but not yet accepted by the kernel.
 */
import type { Writable } from 'node:stream';

/** The part of `ServerResponse` that a WebSocket can also provide. */
export interface ResponseSink extends Writable {
  statusCode: number;
  chunkedEncoding: boolean;
  readonly headersSent: boolean;
  setHeader(name: string, value: string | number): unknown;
  writeHead(status: number): unknown;
}

const CHUNK_BYTES = 64 * 1024;
/** One is being written, and the next is ready. */
const WRITES_IN_FLIGHT_MAX = 2;
const CHUNK_END = Buffer.from('\r\n');

export class HttpOutput {
  bytes = 0;
  readonly #response: ResponseSink;
  readonly #stalledMs: number;
  readonly #onFlushed: () => void;
  readonly #mayPause: () => boolean;
  #queue: Buffer[] = [];
  #writing = 0;
  #isEnding = false;
  /** The queued bytes include the framing of the chunked transfer coding. */
  #isFraming = false;
  #stallTimer: NodeJS.Timeout | null = null;

  /** `onFlushed` is called whenever `bytes` decreases. */
  constructor(
    response: ResponseSink,
    stalledMs: number,
    onFlushed: () => void,
    mayPause = (): boolean => false,
  ) {
    this.#response = response;
    this.#stalledMs = stalledMs;
    this.#onFlushed = onFlushed;
    this.#mayPause = mayPause;
  }

  /** Takes ownership of the buffer. */
  push(chunk: string | Buffer): void {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    this.bytes += bytes.length;
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      this.#queue.push(bytes.subarray(at, at + CHUNK_BYTES));
    }
    this.#write();
  }

  /**
   * Sends a message of a stream as exactly one HTTP chunk, as etcd does, because some clients parse
   * each chunk separately. Sends the headers if necessary. Do not mix with `push`.
   *
   * Node.js makes a chunk of each write, but writes must be small to detect a stall, and are coalesced.
   * So this class does the framing until the response ends.
   */
  pushMessage(message: string | Buffer): void {
    const response = this.#response;
    if (!response.headersSent) response.writeHead(response.statusCode);
    // An HTTP/1.0 response has no chunks.
    this.#isFraming ||= response.chunkedEncoding;
    response.chunkedEncoding = false;
    if (!this.#isFraming) return this.push(message);
    const size = `${Buffer.byteLength(message).toString(16)}\r\n`;
    if (typeof message === 'string') this.push(`${size}${message}\r\n`);
    else this.push(Buffer.concat([Buffer.from(size), message, CHUNK_END]));
  }

  /** Ends the response once everything is flushed. */
  end(): void {
    this.#isEnding = true;
    this.#write();
  }

  /** Discards the queued chunks. */
  clear(): void {
    this.#queue = [];
    this.#clearStallTimer();
  }

  #write(): void {
    while (this.#writing < WRITES_IN_FLIGHT_MAX && this.#queue.length > 0) {
      const chunk = this.#nextChunk();
      this.#writing++;
      this.#response.write(chunk, () => this.#onWritten(chunk.length));
    }
    if (this.#writing > 0) {
      this.#stallTimer ??= setTimeout(() => this.#onStalled(), this.#stalledMs).unref();
    } else if (this.#isEnding) {
      this.#isEnding = false;
      // Node.js then writes the last chunk.
      if (this.#isFraming) this.#response.chunkedEncoding = true;
      this.#response.end();
    }
  }

  /** Coalesces small chunks. */
  #nextChunk(): Buffer {
    let count = 0;
    let bytes = 0;
    while (count < this.#queue.length && bytes < CHUNK_BYTES) {
      bytes += (this.#queue[count++] as Buffer).length;
    }
    const chunks = this.#queue.splice(0, count);
    return count === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks, bytes);
  }

  #onWritten(length: number): void {
    this.#writing--;
    this.bytes -= length;
    this.#clearStallTimer();
    this.#write();
    this.#onFlushed();
  }

  #onStalled(): void {
    if (this.#mayPause()) this.#stallTimer?.refresh();
    else this.#response.destroy();
  }

  #clearStallTimer(): void {
    if (this.#stallTimer !== null) clearTimeout(this.#stallTimer);
    this.#stallTimer = null;
  }
}
