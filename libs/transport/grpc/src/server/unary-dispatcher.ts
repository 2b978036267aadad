/**
 * Calls of one connection that come whole, where their handler has an entrance for such.
 *
 * A head waits for the next frame. If that brings all there is of the call, it is asked at the entrance, as
 * a `WholeStream`; else it is opened as any other, and goes on as if it had been from the beginning.
 *
 * Invariant: at most one head waits, and none beyond the chunk that it came in.
 */
import type { UnaryHandler } from '@conclave/base';

import { FRAME_HEAD_BYTES } from '../messages/framing.js';
import { CONTENT_TYPE } from '../messages/metadata.js';
import type { HeadOutcome } from './request-header-reader.js';
import type { StreamTable } from './stream-table.js';
import { type CallHost, ServerStream } from './server-stream.js';

export type Request = HeadOutcome & { readonly type: 'request' };

export interface WholeCallsHost extends CallHost {
  /** Credit for DATA of ours that a new stream has. */
  readonly initialWindow: number;
  /** Opens a call; more of it may come. */
  start(id: number, isEnd: boolean, request: Request): void;
  /** A piece of a DATA frame that counts for `length` bytes came first. */
  counted(id: number, length: number): void;
}

export class WholeCalls {
  readonly #host: WholeCallsHost;
  readonly #streams: StreamTable;
  /** The stream whose head waits; 0: none. */
  #id = 0;
  #request: Request | null = null;
  /** Of the DATA frame that came for it, as flow control counts. */
  #length = 0;
  /** Where calls were asked since the last `go`. */
  #entrance: UnaryHandler | null = null;

  constructor(host: WholeCallsHost, streams: StreamTable) {
    this.#host = host;
    this.#streams = streams;
  }

  /** Takes a head that is followed by something. */
  wait(id: number, request: Request): void {
    this.#id = id;
    this.#request = request;
  }

  /** A DATA frame begins. False: it is of another stream. */
  dataCame(id: number, length: number): boolean {
    this.#length = length;
    return id === this.#id;
  }

  /** The first piece of that frame. False: the call is open now, and takes it. */
  bytesCame(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): boolean {
    if (id !== this.#id) return false;
    this.#id = 0;
    const request = this.#request as Request;
    const { limits } = this.#host;
    const isAllowed = isEnd && this.#length <= limits.callCreditBytes;
    const message = isAllowed ? wholeMessage(bytes, lo, hi, limits.messageBytesMax) : null;
    if (message !== null && this.#ask(id, request, message)) return true;
    this.#host.start(id, false, request);
    this.#host.counted(id, this.#length);
    return false;
  }

  #ask(id: number, request: Request, message: Uint8Array): boolean {
    const { entrance, result } = request;
    if (entrance === null || !result.ok) return false;
    if (this.#entrance !== entrance) this.#go();
    this.#entrance = entrance;
    const stream = new ServerStream(id, CONTENT_TYPE, this.#host.initialWindow, this.#host);
    stream.heldBytes = request.heldBytes;
    this.#streams.add(stream);
    // A new stream counts as useful traffic, as its message does.
    this.#host.carriesMessage();
    stream.startUnary(entrance, message, result.head.timeoutMs);
    return true;
  }

  /** Opens the call whose head waits: what comes next is not its message. */
  open(): void {
    const id = this.#id;
    if (id === 0) return;
    this.#id = 0;
    this.#host.start(id, false, this.#request as Request);
  }

  /** The chunk is over. */
  over(): void {
    this.open();
    if (this.#entrance !== null) this.#go();
  }

  /** Nobody waits for it any more. */
  forget(): void {
    this.#id = 0;
  }

  #go(): void {
    const entrance = this.#entrance;
    this.#entrance = null;
    entrance?.flush();
  }
}

/** The one message in `bytes[lo, hi)`; null: it is not all there, or compressed, or too long. */
function wholeMessage(bytes: Buffer, lo: number, hi: number, bytesMax: number): Uint8Array | null {
  const length = hi - lo - FRAME_HEAD_BYTES;
  if (length < 0 || length > bytesMax || bytes[lo] !== 0) return null;
  let told = 0;
  for (let i = 1; i < FRAME_HEAD_BYTES; i++) told = told * 256 + (bytes[lo + i] as number);
  if (told !== length) return null;
  return new Uint8Array(bytes.buffer, bytes.byteOffset + lo + FRAME_HEAD_BYTES, length);
}
