/**
 * Dispatches unary requests that arrive in one DATA frame directly to their `UnaryHandler`.
 *
 * The headers are held until the next frame. If it contains the complete request, the call runs on
 * a plain `ServerStream`. Otherwise it is opened like any other call. At most one header block is
 * held, and only until the end of the socket read.
 */
import { MESSAGE_PREFIX_BYTES, type UnaryHandler } from '@conclave/base';

import { CONTENT_TYPE } from '../messages/metadata.js';
import type { StreamTable } from './stream-table.js';
import { type ServerCallHost, ServerStream } from './server-stream.js';
import { readUint32 } from '../http2/frames.js';
import type { DecodedRequest } from './request-header-reader.js';

export interface UnaryDispatcherHost extends ServerCallHost {
  /** The send window of a new stream. */
  readonly initialWindow: number;
  /** Opens an ordinary call. */
  start(id: number, isEnd: boolean, request: DecodedRequest): void;
  /** Counts a DATA frame of `length` bytes against the stream's window. */
  countData(id: number, length: number): void;
}

export class UnaryDispatcher {
  readonly #host: UnaryDispatcherHost;
  readonly #streams: StreamTable;
  /** The stream whose headers are held, or 0. */
  #id = 0;
  #request: DecodedRequest | null = null;
  /** The flow-control length of the current DATA frame. */
  #length = 0;
  /** The handler that has received calls since the last flush. */
  #unflushedHandler: UnaryHandler | null = null;

  constructor(host: UnaryDispatcherHost, streams: StreamTable) {
    this.#host = host;
    this.#streams = streams;
  }

  /** Holds the headers of a request until its next frame. */
  wait(id: number, request: DecodedRequest): void {
    this.#id = id;
    this.#request = request;
  }

  /** Starts a DATA frame. Returns false if it belongs to another stream. */
  onDataFrame(id: number, length: number): boolean {
    this.#length = length;
    return id === this.#id;
  }

  /** Handles the frame's first chunk. Returns false if an opened call must receive it. */
  onDataChunk(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): boolean {
    if (id !== this.#id) return false;
    this.#id = 0;
    const request = this.#request as DecodedRequest;
    const { limits } = this.#host;
    const isAllowed = isEnd && this.#length <= limits.callCreditBytes;
    const message = isAllowed ? completeMessage(bytes, lo, hi, limits.messageBytesMax) : null;
    if (message !== null && this.#startUnary(id, request, message)) return true;
    this.#host.start(id, false, request);
    this.#host.countData(id, this.#length);
    return false;
  }

  #startUnary(id: number, request: DecodedRequest, message: Uint8Array): boolean {
    const { unaryHandler, result } = request;
    if (unaryHandler === null || !result.ok) return false;
    if (this.#unflushedHandler !== unaryHandler) this.#flush();
    this.#unflushedHandler = unaryHandler;
    const stream = new ServerStream(
      id,
      result.headers.method,
      CONTENT_TYPE,
      this.#host.initialWindow,
      this.#host,
    );
    stream.heldBytes = request.heldBytes;
    this.#streams.add(stream);
    // A new stream counts as useful traffic, as its message does.
    this.#host.countMessage();
    stream.startUnary(unaryHandler, message, result.headers.timeoutMs);
    return true;
  }

  /** Opens the held call, because the next frame is not its message. */
  openPending(): void {
    const id = this.#id;
    if (id === 0) return;
    this.#id = 0;
    this.#host.start(id, false, this.#request as DecodedRequest);
  }

  /** Runs at the end of a socket read. */
  onReadEnded(): void {
    this.openPending();
    if (this.#unflushedHandler !== null) this.#flush();
  }

  /** Discards the held headers. */
  forget(): void {
    this.#id = 0;
  }

  #flush(): void {
    const unaryHandler = this.#unflushedHandler;
    this.#unflushedHandler = null;
    unaryHandler?.flush();
  }
}

/** Returns null unless `bytes[lo, hi)` is exactly one uncompressed message within the limit. */
function completeMessage(
  bytes: Buffer,
  lo: number,
  hi: number,
  bytesMax: number,
): Uint8Array | null {
  const length = hi - lo - MESSAGE_PREFIX_BYTES;
  if (length < 0 || length > bytesMax || bytes[lo] !== 0) return null;
  if (readUint32(bytes, lo + 1) !== length) return null;
  return new Uint8Array(bytes.buffer, bytes.byteOffset + lo + MESSAGE_PREFIX_BYTES, length);
}
