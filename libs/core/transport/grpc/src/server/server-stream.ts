/**
 * The server side of one HTTP/2 stream: its deadline, outbound flow control and response frames. A
 * unary request that arrives in one DATA frame needs nothing else, and uses this class directly.
 * `Http2ServerCall` extends it for requests that must be read incrementally.
 *
 * States: `open` (the handler is working), `ending` (the status is decided, but bytes remain to be
 * written) and `closed`. Output is written once per event-loop iteration: the stream calls
 * `scheduleWrite`, and the connection later calls `write`.
 */
import {
  ChunkedMessage,
  MESSAGE_PREFIX_BYTES,
  Status,
  type StatusCode,
  StreamedMessage,
  type UnaryHandler,
  type UnaryResponder,
  type UnaryServerCall,
  putMessagePrefix,
  type RequestAccount,
  type RequestTicket,
  type TicketHolder,
  detachBytes,
} from '@conclave/base';

import { CallOutput } from '../messages/call-output.js';
import type { DeadlineWheel, Timer } from '../deadlines.js';
import {
  ErrorCode,
  Flag,
  Frame,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  RST_BYTES,
  writeFrameHeader,
  writeReset,
} from '../http2/frames.js';
import { messageField, type ResponseEncoder } from '../hpack/hpack-encoder.js';
import type { GrpcLimits } from '../limits.js';
import { CONTENT_TYPE } from '../messages/metadata.js';
import type { OutBuffer } from '../http2/out-buffer.js';
import { WRITE_QUANTUM_BYTES, type StreamWriter, WriteResult } from '../http2/write-queue.js';

/** The connection that owns a stream. */
export interface ServerCallHost {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly account: RequestAccount;
  readonly encoder: ResponseEncoder;
  /** The connection's send window. */
  outWindow: number;
  /** The receive window of each stream. */
  readonly receiveWindowBytes: number;
  /** Reports a request that is larger than `receiveWindowBytes`. */
  widenWindows(): void;
  /** Schedules `call.write` at the end of this event-loop iteration. */
  scheduleWrite(call: ServerStream): void;
  /** Adjusts the connection's count of queued bytes. `bytes` may be negative. */
  countQueued(bytes: number): void;
  /** Records a received or queued message, which earns flood allowance. */
  countMessage(): void;
  /** Records a HEADERS or DATA frame. If `isUse` is true, it earns flood allowance. */
  onFrameSent(isUse: boolean): void;
  exemptFromSuspension(): void;
  shareExceeded(): void;
  /** Queues a WINDOW_UPDATE for the stream. */
  sendWindowUpdate(id: number, bytes: number): void;
  /** Releases a stream whose response is completely written. */
  callEnded(call: ServerStream): void;
}

/** A DATA frame that the window truncates below this size earns no flood allowance. */
const USEFUL_FRAME_BYTES_MIN = 1024;

const DEADLINE_TEXT = 'context deadline exceeded';
/** An upper bound for the encoded lengths of a header field's name and value. */
const FIELD_BYTES = 12;
const NO_FIELDS: readonly (readonly [name: string, value: string])[] = [];

export class ServerStream implements UnaryResponder, Timer, StreamWriter, TicketHolder {
  readonly id: number;
  /** The connection releases it. */
  readonly ticket: RequestTicket;
  timerBucket = -1;
  /** When the client stopped reading, or -1. Maintained by the connection's sweep. */
  stalledSinceMs = -1;
  isQueued = false;
  /** The memory used by the request headers. Maintained by the connection. */
  heldBytes = 0;
  /** The send window. It is negative if the client has lowered its initial window size. */
  outWindow: number;
  /** The client has sent END_STREAM. */
  isInputEnded = true;
  /** The response headers have been written. */
  areHeadersSent = false;
  protected readonly host: ServerCallHost;
  /** Cancelled if the stream ends before the handler has finished. */
  protected work: { cancel(isExpired?: boolean): void } | null = null;
  /** Null until it is set. Only gRPC has a default, because its result is in the trailers. */
  protected httpStatus: number | null = null;
  /** The headers of a response that is not gRPC. */
  protected httpFields = NO_FIELDS;
  /** The interim response 100 (Continue) remains to be written. */
  protected isContinueDue = false;
  /** Empty if the request is not gRPC. */
  readonly #contentType: string;
  #state: 'open' | 'ending' | 'closed' = 'open';
  /** A unary response that fits in one frame. It usually never needs `#output`. */
  #response: Uint8Array | null = null;
  #output: CallOutput | null = null;
  /** A response that is being produced. It counts as queued only as far as it is available. */
  #streamed: StreamedMessage | null = null;
  #takenBytes = 0;
  #takenSeen = -1;
  #code: StatusCode = Status.OK;
  #message = '';

  constructor(
    id: number,
    method: string,
    contentType: string,
    outWindow: number,
    host: ServerCallHost,
  ) {
    this.id = id;
    this.#contentType = contentType;
    this.outWindow = outWindow;
    this.host = host;
    this.ticket = host.account.ticket(method, this);
  }

  /** A request in one frame is small, so it never waits. */
  admitted(): void {}

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  protected get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /** The response bytes that are not yet in a frame. */
  get queuedBytes(): number {
    if (this.#response !== null) return MESSAGE_PREFIX_BYTES + this.#response.length;
    return this.#output === null ? 0 : this.#output.bytes;
  }

  protected get output(): CallOutput {
    return (this.#output ??= new CallOutput(this.#contentType === '' ? 0 : MESSAGE_PREFIX_BYTES));
  }

  /** Reports whether no bytes were written since the previous call. */
  hasStalled(): boolean {
    const stalled = this.#takenBytes === this.#takenSeen;
    this.#takenSeen = this.#takenBytes;
    return stalled;
  }

  /** Passes a complete unary request to its handler, unless its deadline has already passed. */
  startUnary(handler: UnaryHandler, message: Uint8Array, timeoutMs: number | null): void {
    if (!this.ticket.admits(message.length, message.length)) return;
    if (!this.startDeadline(timeoutMs)) return;
    this.host.countMessage();
    const call = handler.handle(this, this.id, detachBytes(message), timeoutMs, null);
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

  onShareExceeded(): void {
    this.host.shareExceeded();
  }

  onHighPriority(): void {
    this.host.exemptFromSuspension();
  }

  onResponse(_call: UnaryServerCall, message: Uint8Array | ChunkedMessage): void {
    if (message instanceof StreamedMessage) return this.endWithStreamed(message);
    if (this.#state !== 'open' || !this.ticket.responds(message.length)) return;
    const length = MESSAGE_PREFIX_BYTES + message.length;
    if (length > FRAME_BYTES_MAX || message instanceof ChunkedMessage) this.output.push(message);
    else this.#response = message;
    this.host.countMessage();
    this.host.countQueued(length);
    this.end(Status.OK, '');
  }

  endWithStreamed(message: StreamedMessage): void {
    if (this.#state !== 'open') return message.cancel();
    this.ticket.responds(0);
    this.host.countQueued(this.pushStreamed(message));
    this.end(Status.OK, '');
  }

  /** Queues a message that is still being produced. Returns the bytes that are available now. */
  protected pushStreamed(message: StreamedMessage): number {
    const { output, host } = this;
    const before = output.bytes;
    this.#streamed = message;
    output.push(message);
    host.countMessage();
    message.open({
      readable: (bytes) => {
        output.bytes += bytes;
        host.countQueued(bytes);
        host.scheduleWrite(this);
      },
      failed: (code, text) => {
        // The trailers follow an incomplete message, which every client treats as an error.
        this.#dropOutput();
        this.#code = code;
        this.#message = text;
        host.scheduleWrite(this);
      },
    });
    return output.bytes - before;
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
    this.host.scheduleWrite(this);
  }

  timerFired(): void {
    this.abort(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
  }

  /** Ends the call with a status and cancels its handler. */
  abort(code: StatusCode, message: string): void {
    const { work } = this;
    this.end(code, message);
    work?.cancel(code === Status.DEADLINE_EXCEEDED);
  }

  /** Closes a stream that either side has reset. Discards its output and cancels its handler. */
  discard(): void {
    if (this.#state === 'closed') return;
    const { work } = this;
    this.#state = 'closed';
    this.work = null;
    this.#stopDeadline();
    this.#dropOutput();
    work?.cancel();
  }

  #dropOutput(): void {
    this.host.countQueued(-this.queuedBytes);
    this.#response = null;
    this.#output?.clear();
    this.#streamed?.cancel();
    this.#streamed = null;
  }

  /** Writes as much as the flow-control windows allow. */
  write(out: OutBuffer): WriteResult {
    if (this.#state === 'closed') return WriteResult.All;
    const response = this.#response;
    if (response !== null) {
      this.#response = null;
      if (this.#writeResponse(out, response)) return WriteResult.All;
      this.output.push(response);
    }
    if (this.isContinueDue) {
      this.isContinueDue = false;
      this.#writeHttpHeaders(out, 100, NO_FIELDS);
      if (this.httpStatus === null && this.isOpen) return WriteResult.All;
    }
    if (this.#contentType === '' && (this.httpStatus === null || this.#code !== Status.OK)) {
      return this.#resetHttp(out);
    }
    if (!this.areHeadersSent) {
      this.areHeadersSent = true;
      if (this.#contentType === '') this.#writeHttpHeaders(out, this.httpStatus as number);
      else if (this.#state === 'ending' && this.queuedBytes === 0) {
        this.#writeTrailersOnly(out);
        return WriteResult.All;
      } else this.#writeHeaders(out);
    }
    const result = this.queuedBytes > 0 ? this.#writeData(out) : WriteResult.All;
    const isWritten = this.queuedBytes === 0 && (this.#streamed?.missing ?? 0) === 0;
    if (isWritten && this.#state === 'ending') this.#writeTrailers(out);
    else if (result !== WriteResult.All) this.output.own();
    return result;
  }

  /** Writes the headers, the message and the trailers in one go. Returns false if a window is full. */
  #writeResponse(out: OutBuffer, response: Uint8Array): boolean {
    const { id, host } = this;
    const length = MESSAGE_PREFIX_BYTES + response.length;
    if (length > this.outWindow || length > host.outWindow) return false;
    const { encoder } = host;
    out.reserve(3 * FRAME_HEADER_BYTES + 2 * encoder.blockBytesMax(CONTENT_TYPE, '') + length);
    const { bytes } = out;
    let at = out.at + FRAME_HEADER_BYTES;
    let end = encoder.writeHeaders(bytes, at, CONTENT_TYPE);
    writeFrameHeader(bytes, out.at, end - at, Frame.HEADERS, Flag.END_HEADERS, id);
    at = writeFrameHeader(bytes, end, length, Frame.DATA, 0, id);
    putMessagePrefix(response.length, bytes, at);
    bytes.set(response, at + MESSAGE_PREFIX_BYTES);
    const trailersAt = at + length;
    at = trailersAt + FRAME_HEADER_BYTES;
    end = encoder.writeTrailers(bytes, at, Status.OK, '');
    writeFrameHeader(
      bytes,
      trailersAt,
      end - at,
      Frame.HEADERS,
      Flag.END_HEADERS | Flag.END_STREAM,
      id,
    );
    out.at = end;
    host.outWindow -= length;
    host.countQueued(-length);
    host.onFrameSent(true);
    this.#closeStream(out);
    return true;
  }

  /** Runs after DATA frames were written. */
  protected dataWritten(): void {}

  #writeData(out: OutBuffer): WriteResult {
    const output = this.output;
    const host = this.host;
    let quantum = WRITE_QUANTUM_BYTES;
    let result: WriteResult = WriteResult.All;
    while (output.bytes > 0) {
      const window = Math.min(this.outWindow, host.outWindow);
      if (quantum <= 0) result = WriteResult.More;
      else if (window <= 0) {
        result = this.outWindow <= 0 ? WriteResult.StreamBlocked : WriteResult.ConnectionBlocked;
      }
      if (result !== WriteResult.All) break;
      const wanted = Math.min(output.bytes, FRAME_BYTES_MAX);
      const length = wanted < window ? wanted : window;
      output.writeFrame(out, this.id, length, 0);
      this.outWindow -= length;
      host.outWindow -= length;
      this.#takenBytes += length;
      host.countQueued(-length);
      host.onFrameSent(length === wanted || length >= USEFUL_FRAME_BYTES_MIN);
      quantum -= length;
    }
    this.dataWritten();
    return result;
  }

  #writeHeaders(out: OutBuffer): void {
    const encoder = this.host.encoder;
    out.reserve(FRAME_HEADER_BYTES + encoder.blockBytesMax(this.#contentType, ''));
    const lo = out.at + FRAME_HEADER_BYTES;
    const hi = encoder.writeHeaders(out.bytes, lo, this.#contentType);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS);
  }

  /** Plain HTTP has no trailers, so only a reset shows that its response is missing or incomplete. */
  #resetHttp(out: OutBuffer): WriteResult {
    this.discard();
    out.reserve(RST_BYTES);
    out.at = writeReset(out.bytes, out.at, this.id, ErrorCode.INTERNAL_ERROR);
    this.host.callEnded(this);
    return WriteResult.All;
  }

  #writeHttpHeaders(out: OutBuffer, status: number, fields = this.httpFields): void {
    const { encoder } = this.host;
    let bytes = encoder.blockBytesMax('', '');
    for (const [name, value] of fields) bytes += FIELD_BYTES + name.length + value.length;
    out.reserve(FRAME_HEADER_BYTES + bytes);
    const lo = out.at + FRAME_HEADER_BYTES;
    const hi = encoder.writeHttpHeaders(out.bytes, lo, status, fields);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS);
  }

  #writeTrailers(out: OutBuffer): void {
    if (this.#contentType === '') {
      out.reserve(FRAME_HEADER_BYTES + RST_BYTES);
      out.at = writeFrameHeader(out.bytes, out.at, 0, Frame.DATA, Flag.END_STREAM, this.id);
      this.host.onFrameSent(false);
      this.#closeStream(out);
      return;
    }
    const encoder = this.host.encoder;
    const message = messageField(this.#message);
    out.reserve(FRAME_HEADER_BYTES + encoder.blockBytesMax('', message) + RST_BYTES);
    const lo = out.at + FRAME_HEADER_BYTES;
    const hi = encoder.writeTrailers(out.bytes, lo, this.#code, message);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS | Flag.END_STREAM);
    this.#closeStream(out);
  }

  #writeTrailersOnly(out: OutBuffer): void {
    const encoder = this.host.encoder;
    const message = messageField(this.#message);
    out.reserve(FRAME_HEADER_BYTES + encoder.blockBytesMax(this.#contentType, message) + RST_BYTES);
    const lo = out.at + FRAME_HEADER_BYTES;
    const type = this.#contentType;
    const http = this.httpStatus ?? 200;
    const hi = encoder.writeTrailersOnly(out.bytes, lo, http, type, this.#code, message);
    this.#finishHeaders(out, hi - lo, Flag.END_HEADERS | Flag.END_STREAM);
    this.#closeStream(out);
  }

  #finishHeaders(out: OutBuffer, length: number, flags: number): void {
    out.at = writeFrameHeader(out.bytes, out.at, length, Frame.HEADERS, flags, this.id) + length;
    this.host.onFrameSent(false);
  }

  /** Closes the stream, and resets it if the client is still sending (RFC 9113 section 8.1). */
  #closeStream(out: OutBuffer): void {
    if (!this.isInputEnded) out.at = writeReset(out.bytes, out.at, this.id, 0);
    this.#state = 'closed';
    this.host.callEnded(this);
  }

  #stopDeadline(): void {
    if (this.timerBucket >= 0) this.host.deadlines.remove(this);
  }
}
