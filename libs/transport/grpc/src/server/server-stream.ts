/**
 * The server side of one HTTP/2 stream: its deadline, outbound flow control and response frames.
 *
 * A unary request that arrives in one DATA frame needs nothing else, and uses this class directly.
 * `Http2Call` extends it for requests that must be read incrementally.
 *
 * States: `open` (the handler is working), `ending` (the status is decided, but bytes remain to be
 * written) and `closed`. Output is written once per event-loop iteration: the stream calls
 * `wantsToWrite`, and the connection later calls `write`.
 */
import {
  LongMessage,
  Status,
  type StatusCode,
  type UnaryHandler,
  type UnaryResponder,
  type UnaryServerCall,
} from '@conclave/base';

import { CallOutput } from '../messages/call-output.js';
import type { DeadlineWheel, Expiring } from '../deadlines.js';
import {
  Flag,
  Frame,
  FRAME_BYTES_MAX,
  HEAD_BYTES,
  RST_BYTES,
  writeHead,
  writeReset,
} from '../http2/frames.js';
import { FRAME_HEAD_BYTES, writeFrameHead } from '../messages/framing.js';
import { messageField, type ResponseEncoder } from '../hpack/hpack-encoder.js';
import type { GrpcLimits } from '../limits.js';
import { CONTENT_TYPE } from '../messages/metadata.js';
import type { OutBuffer } from '../http2/out-buffer.js';
import { TURN_BYTES, type Writer, Wrote } from '../http2/write-queue.js';

/** What a call needs from the connection it belongs to. */
export interface CallHost {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly encoder: ResponseEncoder;
  /** Credit for DATA of ours on the whole connection. */
  outWindow: number;
  /** Have `call.write` run at the end of this turn. */
  wantsToWrite(call: ServerStream): void;
  /** Bytes came to (or left) the queues of this connection. */
  countQueued(bytes: number): void;
  /** A message came, or is to leave: the client does some housekeeping for each. */
  carriesMessage(): void;
  /** A HEADERS or DATA frame was written; `isUse`: DATA worth its head. */
  sentSomething(isUse: boolean): void;
  /** The client may send so much more on this stream. */
  giveCredit(id: number, bytes: number): void;
  /** The answer has left completely; the stream is no more. */
  callEnded(call: ServerStream): void;
}

/** A client that opens its window by less makes us cut an answer into crumbs. */
const CRUMB_BYTES = 1024;

const DEADLINE_TEXT = 'context deadline exceeded';
/** An upper bound for the encoded lengths of a header field's name and value. */
const FIELD_BYTES = 12;
const NO_FIELDS: readonly (readonly [name: string, value: string])[] = [];

export class ServerStream implements UnaryResponder, Expiring, Writer {
  readonly id: number;
  deadlineBucket = -1;
  /** When the client stopped reading, or -1. Maintained by the connection's sweep. */
  stalledSinceMs = -1;
  isInLine = false;
  /** The memory used by the request headers. Maintained by the connection. */
  heldBytes = 0;
  /** The send window. It is negative if the client has lowered its initial window size. */
  outWindow: number;
  /** The client has sent END_STREAM. */
  isInputOver = true;
  /** The response headers have been written. */
  isHeadSent = false;
  protected readonly host: CallHost;
  /** Cancelled if the stream ends before the handler has finished. */
  protected work: { cancel(): void } | null = null;
  protected httpStatus = 200;
  /** The headers of a response that is not gRPC. */
  protected httpFields = NO_FIELDS;
  /** Empty if the request is not gRPC. */
  readonly #contentType: string;
  #state: 'open' | 'ending' | 'closed' = 'open';
  /** A unary response that fits in one frame. It usually never needs `#output`. */
  #response: Uint8Array | null = null;
  #output: CallOutput | null = null;
  #takenBytes = 0;
  #takenSeen = -1;
  #code: StatusCode = Status.OK;
  #message = '';

  constructor(id: number, contentType: string, outWindow: number, host: CallHost) {
    this.id = id;
    this.#contentType = contentType;
    this.outWindow = outWindow;
    this.host = host;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  protected get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /** The response bytes that are not yet in a frame. */
  get queuedBytes(): number {
    if (this.#response !== null) return FRAME_HEAD_BYTES + this.#response.length;
    return this.#output === null ? 0 : this.#output.bytes;
  }

  protected get output(): CallOutput {
    return (this.#output ??= new CallOutput(this.#contentType === '' ? 0 : FRAME_HEAD_BYTES));
  }

  /** Reports whether no bytes were written since the previous call. */
  hasStalled(): boolean {
    const stalled = this.#takenBytes === this.#takenSeen;
    this.#takenSeen = this.#takenBytes;
    return stalled;
  }

  /** Passes a complete unary request to its handler, unless its deadline has already passed. */
  startUnary(handler: UnaryHandler, message: Uint8Array, timeoutMs: number | null): void {
    if (!this.startDeadline(timeoutMs)) return;
    this.host.carriesMessage();
    const call = handler.handle(this, this.id, message, timeoutMs, null);
    if (this.#state === 'open') this.work = call;
  }

  /**
   * Returns false, and ends the call, if the deadline has passed. Runs before the handler reads the
   * clock, so that this deadline expires before any that the handler derives from it.
   */
  protected startDeadline(timeoutMs: number | null): boolean {
    if (timeoutMs === null) return true;
    if (timeoutMs < 0.001) this.end(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
    else this.host.deadlines.add(this, timeoutMs);
    return this.#state === 'open';
  }

  onResponse(_call: UnaryServerCall, message: Uint8Array | LongMessage): void {
    if (this.#state !== 'open') return;
    const length = FRAME_HEAD_BYTES + message.length;
    if (length > FRAME_BYTES_MAX || message instanceof LongMessage) this.output.push(message);
    else this.#response = message;
    this.host.carriesMessage();
    this.host.countQueued(length);
    this.end(Status.OK, '');
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    this.end(code, text);
  }

  end(code: StatusCode, message: string): void {
    if (this.#state !== 'open') return;
    this.#state = 'ending';
    this.work = null;
    this.#code = code;
    this.#message = message;
    this.#stopDeadline();
    this.host.wantsToWrite(this);
  }

  deadlineExceeded(): void {
    this.breakOff(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
  }

  /** Ends the call with a status and cancels its handler. */
  breakOff(code: StatusCode, message: string): void {
    const { work } = this;
    this.end(code, message);
    work?.cancel();
  }

  /** Closes a stream that either side has reset. Discards its output and cancels its handler. */
  gone(): void {
    if (this.#state === 'closed') return;
    const { work } = this;
    this.#state = 'closed';
    this.work = null;
    this.#stopDeadline();
    this.host.countQueued(-this.queuedBytes);
    this.#response = null;
    this.#output?.clear();
    work?.cancel();
  }

  // ------------------------------------------------------------------ writing

  /** Puts into `out` what this turn brought, as far as the windows go. */
  write(out: OutBuffer): Wrote {
    if (this.#state === 'closed') return Wrote.All;
    const response = this.#response;
    if (response !== null) {
      this.#response = null;
      if (this.#writeResponse(out, response)) return Wrote.All;
      this.output.push(response);
    }
    if (!this.isHeadSent) {
      this.isHeadSent = true;
      if (this.#contentType === '') this.#writeHttpHead(out);
      else if (this.#state === 'ending' && this.queuedBytes === 0) {
        this.#writeTrailersOnly(out);
        return Wrote.All;
      } else this.#writeHead(out);
    }
    const wrote = this.queuedBytes > 0 ? this.#writeData(out) : Wrote.All;
    if (this.queuedBytes === 0 && this.#state === 'ending') this.#writeTrailers(out);
    else if (wrote !== Wrote.All) this.output.own();
    return wrote;
  }

  /** Writes the headers, the message and the trailers in one go. Returns false if a window is full. */
  #writeResponse(out: OutBuffer, response: Uint8Array): boolean {
    const { id, host } = this;
    const length = FRAME_HEAD_BYTES + response.length;
    if (length > this.outWindow || length > host.outWindow) return false;
    const { encoder } = host;
    out.reserve(3 * HEAD_BYTES + 2 * encoder.blockBytesMax(CONTENT_TYPE, '') + length);
    const { bytes } = out;
    let at = out.at + HEAD_BYTES;
    let end = encoder.writeHead(bytes, at, CONTENT_TYPE);
    writeHead(bytes, out.at, end - at, Frame.HEADERS, Flag.END_HEADERS, id);
    at = writeHead(bytes, end, length, Frame.DATA, 0, id);
    writeFrameHead(bytes, at, response.length);
    bytes.set(response, at + FRAME_HEAD_BYTES);
    const trailersAt = at + length;
    at = trailersAt + HEAD_BYTES;
    end = encoder.writeTrailers(bytes, at, Status.OK, '');
    writeHead(bytes, trailersAt, end - at, Frame.HEADERS, Flag.END_HEADERS | Flag.END_STREAM, id);
    out.at = end;
    host.outWindow -= length;
    host.countQueued(-length);
    host.sentSomething(true);
    this.#letGo(out);
    return true;
  }

  /** Runs after DATA frames were written. */
  protected dataWritten(): void {}

  #writeData(out: OutBuffer): Wrote {
    const output = this.output;
    const host = this.host;
    let turn = TURN_BYTES;
    let wrote: Wrote = Wrote.All;
    while (output.bytes > 0) {
      const window = Math.min(this.outWindow, host.outWindow);
      if (turn <= 0) wrote = Wrote.More;
      else if (window <= 0) {
        wrote = this.outWindow <= 0 ? Wrote.StreamBlocked : Wrote.ConnectionBlocked;
      }
      if (wrote !== Wrote.All) break;
      const wanted = Math.min(output.bytes, FRAME_BYTES_MAX);
      const length = wanted < window ? wanted : window;
      output.writeFrame(out, this.id, length, 0);
      this.outWindow -= length;
      host.outWindow -= length;
      this.#takenBytes += length;
      host.countQueued(-length);
      host.sentSomething(length === wanted || length >= CRUMB_BYTES);
      turn -= length;
    }
    this.dataWritten();
    return wrote;
  }

  #writeHead(out: OutBuffer): void {
    const encoder = this.host.encoder;
    out.reserve(HEAD_BYTES + encoder.blockBytesMax(this.#contentType, ''));
    const lo = out.at + HEAD_BYTES;
    const hi = encoder.writeHead(out.bytes, lo, this.#contentType);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS);
  }

  #writeHttpHead(out: OutBuffer): void {
    const { encoder } = this.host;
    let bytes = encoder.blockBytesMax('', '');
    for (const [name, value] of this.httpFields) bytes += FIELD_BYTES + name.length + value.length;
    out.reserve(HEAD_BYTES + bytes);
    const lo = out.at + HEAD_BYTES;
    const hi = encoder.writeHttpHead(out.bytes, lo, this.httpStatus, this.httpFields);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS);
  }

  #writeTrailers(out: OutBuffer): void {
    if (this.#contentType === '') {
      out.reserve(HEAD_BYTES + RST_BYTES);
      out.at = writeHead(out.bytes, out.at, 0, Frame.DATA, Flag.END_STREAM, this.id);
      this.host.sentSomething(false);
      this.#letGo(out);
      return;
    }
    const encoder = this.host.encoder;
    const message = messageField(this.#message);
    out.reserve(HEAD_BYTES + encoder.blockBytesMax('', message) + RST_BYTES);
    const lo = out.at + HEAD_BYTES;
    const hi = encoder.writeTrailers(out.bytes, lo, this.#code, message);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS | Flag.END_STREAM);
    this.#letGo(out);
  }

  #writeTrailersOnly(out: OutBuffer): void {
    const encoder = this.host.encoder;
    const message = messageField(this.#message);
    out.reserve(HEAD_BYTES + encoder.blockBytesMax(this.#contentType, message) + RST_BYTES);
    const lo = out.at + HEAD_BYTES;
    const type = this.#contentType;
    const http = this.httpStatus;
    const hi = encoder.writeTrailersOnly(out.bytes, lo, http, type, this.#code, message);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS | Flag.END_STREAM);
    this.#letGo(out);
  }

  #finishHeaders(out: OutBuffer, length: number, flags: number): void {
    out.at = writeHead(out.bytes, out.at, length, Frame.HEADERS, flags, this.id) + length;
    this.host.sentSomething(false);
  }

  /** The answer is complete: a client that still sends is told to stop (RFC 9113 section 8.1). */
  #letGo(out: OutBuffer): void {
    if (!this.isInputOver) out.at = writeReset(out.bytes, out.at, this.id, 0);
    this.#state = 'closed';
    this.host.callEnded(this);
  }

  #stopDeadline(): void {
    if (this.deadlineBucket >= 0) this.host.deadlines.remove(this);
  }
}
