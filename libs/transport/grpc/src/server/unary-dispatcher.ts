/**
 * Calls of one connection that come whole, where their handler has an entrance for such.
 *
 * A head waits for the next frame. If that brings all there is of the call, it is asked at the entrance, as
 * a `WholeStream`; else it is opened as any other, and goes on as if it had been from the beginning.
 *
 * Invariant: at most one head waits, and none beyond the chunk that it came in.
 */
import type { UnaryHandler } from '@conclave/base';

import { MESSAGE_PREFIX_BYTES } from '../messages/framing.js';
import { CONTENT_TYPE } from '../messages/metadata.js';
import type { RequestHeaderOutcome } from './request-header-reader.js';
import type { StreamTable } from './stream-table.js';
import { type ServerCallHost, ServerStream } from './server-stream.js';

export type DecodedRequest = RequestHeaderOutcome & { readonly type: 'request' };

export interface UnaryDispatcherHost extends ServerCallHost {
  /** Credit for DATA of ours that a new stream has. */
  readonly initialWindow: number;
  /** Opens a call; more of it may come. */
  start(id: number, isEnd: boolean, request: DecodedRequest): void;
  /** A piece of a DATA frame that counts for `length` bytes came first. */
  countData(id: number, length: number): void;
}

export class UnaryDispatcher {
  readonly #host: UnaryDispatcherHost;
  readonly #streams: StreamTable;
  /** The stream whose head waits; 0: none. */
  #id = 0;
  #request: DecodedRequest | null = null;
  /** Of the DATA frame that came for it, as flow control counts. */
  #length = 0;
  /** Where calls were asked since the last `go`. */
  #unflushedHandler: UnaryHandler | null = null;

  constructor(host: UnaryDispatcherHost, streams: StreamTable) {
    this.#host = host;
    this.#streams = streams;
  }

  /** Takes a head that is followed by something. */
  wait(id: number, request: DecodedRequest): void {
    this.#id = id;
    this.#request = request;
  }

  /** A DATA frame begins. False: it is of another stream. */
  onDataFrame(id: number, length: number): boolean {
    this.#length = length;
    return id === this.#id;
  }

  /** The first piece of that frame. False: the call is open now, and takes it. */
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
    const stream = new ServerStream(id, CONTENT_TYPE, this.#host.initialWindow, this.#host);
    stream.heldBytes = request.heldBytes;
    this.#streams.add(stream);
    // A new stream counts as useful traffic, as its message does.
    this.#host.countMessage();
    stream.startUnary(unaryHandler, message, result.headers.timeoutMs);
    return true;
  }

  /** Opens the call whose head waits: what comes next is not its message. */
  openPending(): void {
    const id = this.#id;
    if (id === 0) return;
    this.#id = 0;
    this.#host.start(id, false, this.#request as DecodedRequest);
  }

  /** The chunk is over. */
  onReadEnded(): void {
    this.openPending();
    if (this.#unflushedHandler !== null) this.#flush();
  }

  /** Nobody waits for it any more. */
  forget(): void {
    this.#id = 0;
  }

  #flush(): void {
    const unaryHandler = this.#unflushedHandler;
    this.#unflushedHandler = null;
    unaryHandler?.flush();
  }
}

/** The one message in `bytes[lo, hi)`; null: it is not all there, or compressed, or too long. */
function completeMessage(
  bytes: Buffer,
  lo: number,
  hi: number,
  bytesMax: number,
): Uint8Array | null {
  const length = hi - lo - MESSAGE_PREFIX_BYTES;
  if (length < 0 || length > bytesMax || bytes[lo] !== 0) return null;
  let declared = 0;
  for (let i = 1; i < MESSAGE_PREFIX_BYTES; i++)
    declared = declared * 256 + (bytes[lo + i] as number);
  if (declared !== length) return null;
  return new Uint8Array(bytes.buffer, bytes.byteOffset + lo + MESSAGE_PREFIX_BYTES, length);
}
