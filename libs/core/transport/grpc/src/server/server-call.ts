/**
 * An opened call on an HTTP/2 stream. Adds the request side to `ServerStream`: message framing,
 * inbound flow control and pausing. The handler receives events only while the stream is open.
 */
import {
  type CallHandler,
  ReceiveWindow,
  type RequestHeaders,
  type ChunkedMessage,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  StreamedMessage,
  detachBytes,
} from '@conclave/base';

import { type FramingFailure, MessageReader } from '../messages/framing.js';
import type { CallEncoding } from '../messages/metadata.js';
import { type ServerCallHost, ServerStream } from './server-stream.js';

function framingStatus(failure: FramingFailure): readonly [StatusCode, string] {
  switch (failure.type) {
    case 'too-large':
      return [
        Status.RESOURCE_EXHAUSTED,
        `grpc: received message larger than max (${failure.length} vs. ${failure.max})`,
      ];
    case 'compressed':
      return [Status.INTERNAL, 'grpc: compressed flag set with identity or empty encoding'];
    case 'inflated-too-large':
      return [
        Status.RESOURCE_EXHAUSTED,
        `grpc: received message after decompression larger than max ${failure.max}`,
      ];
    case 'not-inflated':
      return [Status.INTERNAL, `grpc: failed to decompress the message: gzip: ${failure.text}`];
    case 'bad-flag':
      return [Status.INTERNAL, `grpc: received unexpected payload format ${failure.flag}`];
  }
}

/**
 * A plain HTTP request. Its messages are chunks of the request and response bodies. If it ends with an
 * error or before `respond`, the stream is reset.
 */
export interface HttpCall extends ServerCall {
  /** Sends the interim response 100 (Continue). It has no effect after `respond`. */
  sendContinue(): void;
  /** Sets the response headers. Must precede the first `send`. Names must be lowercase. */
  respond(status: number, fields: readonly (readonly [name: string, value: string])[]): void;
}

export class Http2ServerCall extends ServerStream implements HttpCall {
  readonly headers: RequestHeaders;
  readonly inbound: ReceiveWindow;
  readonly #reader: MessageReader;
  readonly #isHttp: boolean;
  #events: ServerCallEvents | null = null;
  /** A complete message that is waiting for memory. */
  #unadmitted: Uint8Array | null = null;
  #awaitsMemory = false;
  #isPaused = false;
  #isReading = false;
  #isHalfCloseNotified = false;
  #isDrainWanted = false;

  constructor(
    id: number,
    headers: RequestHeaders,
    form: CallEncoding,
    outWindow: number,
    host: ServerCallHost,
  ) {
    super(id, headers.method, form.contentType, outWindow, host);
    this.headers = headers;
    this.isInputEnded = false;
    this.inbound = new ReceiveWindow(host.receiveWindowBytes);
    this.#isHttp = form.contentType === '';
    this.#reader = new MessageReader(host.limits.messageBytesMax, form.isGzip, this.#isHttp);
  }

  /** Passes the call to its handler, unless its deadline has already passed. */
  start(handler: CallHandler): void {
    if (!this.ticket.admits(0, null) || !this.startDeadline(this.headers.timeoutMs)) return;
    const events = handler.open(this);
    if (!this.isOpen) return;
    this.#events = events;
    this.work = this;
  }

  /** Rejects the call without passing it to a handler. */
  refuse(httpStatus: number, code: StatusCode, message: string): void {
    this.httpStatus = httpStatus;
    this.end(code, message);
  }

  override abort(code: StatusCode, message: string): void {
    const isRefused = this.#isHttp && this.#events === null && code === Status.RESOURCE_EXHAUSTED;
    if (isRefused) this.respond(429, [['retry-after', '1']]);
    super.abort(isRefused ? Status.OK : code, message);
  }

  override admitted(): void {
    this.#awaitsMemory = false;
    this.#deliver();
    this.#updateWindow();
  }

  // Called by the handler.

  sendContinue(): void {
    if (!this.isOpen || this.httpStatus !== null) return;
    this.isContinueDue = true;
    this.host.scheduleWrite(this);
  }

  respond(status: number, fields: readonly (readonly [name: string, value: string])[]): void {
    if (!this.isOpen) return;
    this.httpStatus = status;
    this.httpFields = fields;
    this.host.scheduleWrite(this);
  }

  get acceptsStreamed(): boolean {
    return true;
  }

  sendChunked(message: ChunkedMessage): boolean {
    if (!(message instanceof StreamedMessage)) return this.send(message);
    return !this.#mayQueue() || this.#queued(this.pushStreamed(message));
  }

  send(message: Uint8Array | ChunkedMessage): boolean {
    if (!this.#mayQueue()) return true;
    if (!this.#isHttp && !this.ticket.responds(message.length)) return true;
    const output = this.output;
    output.push(message);
    this.host.countMessage();
    return this.#queued(output.prefixBytes + message.length);
  }

  sendFramed(framed: Uint8Array, count: number): boolean {
    if (!this.#mayQueue()) return true;
    this.output.pushFramed(framed);
    for (let i = 0; i < count; i++) this.host.countMessage();
    return this.#queued(framed.length);
  }

  #mayQueue(): boolean {
    if (!this.isOpen) return false;
    if (this.queuedBytes < this.host.limits.callQueueBytesMax) return true;
    this.abort(Status.RESOURCE_EXHAUSTED, 'grpc: the client reads too slowly');
    return false;
  }

  #queued(bytes: number): boolean {
    this.host.countQueued(bytes);
    this.host.scheduleWrite(this);
    if (this.queuedBytes < this.host.limits.callCreditBytes) return true;
    this.#isDrainWanted = true;
    return false;
  }

  override end(code: StatusCode, message: string): void {
    if (!this.isOpen) return;
    super.end(code, message);
    // The stream lives until its status is written, and one iteration can refuse thousands of calls.
    this.#unadmitted = null;
    this.#reader.discard();
    // Any further request data is read and discarded.
    if (this.#isPaused || this.#awaitsMemory) this.#updateWindow();
  }

  pauseInput(): void {
    if (this.isOpen) this.#isPaused = true;
  }

  resumeInput(): void {
    if (!this.isOpen || !this.#isPaused) return;
    this.#isPaused = false;
    this.#deliver();
    this.#updateWindow();
  }

  // Called for frames from the client.

  input(bytes: Uint8Array, lo: number, hi: number): void {
    if (this.isOpen) {
      this.#reader.push(bytes, lo, hi);
      this.#deliver();
    }
    this.#updateWindow();
  }

  inputEnded(): void {
    this.isInputEnded = true;
    this.#deliver();
  }

  /** Sends WINDOW_UPDATE once part of the window is used, unless the input is held back. */
  #updateWindow(): void {
    if (this.isInputEnded || this.isClosed) return;
    if ((this.#isPaused || this.#awaitsMemory) && this.isOpen) return;
    const { pendingLength } = this.#reader;
    if (this.isOpen && pendingLength > this.host.receiveWindowBytes) {
      this.host.widenWindows();
      // The message has been admitted, so the client may send all of it.
      this.inbound.growTo(Math.min(pendingLength, this.host.limits.connectionWindowBytes >> 1));
    }
    const credit = this.inbound.refill();
    if (credit > 0) this.host.sendWindowUpdate(this.id, credit);
  }

  /** Delivers buffered messages until the handler pauses. */
  #deliver(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    while (this.isOpen && !this.#isPaused) {
      const message = this.#nextMessage();
      if (message === null) break;
      this.host.countMessage();
      this.#events?.message(message);
    }
    this.#isReading = false;
    if (!this.isOpen) return;
    const failure = this.#reader.failure;
    if (failure !== null) this.abort(...framingStatus(failure));
    else if (this.isInputEnded && !this.#isPaused && !this.#awaitsMemory) this.#notifyHalfClosed();
  }

  /** Returns null unless a message is complete and has been admitted. */
  #nextMessage(): Uint8Array | null {
    const reader = this.#reader;
    // The HTTP server admits the body.
    if (this.#isHttp) return reader.next();
    const message = this.#unadmitted ?? reader.next();
    const length = message?.length ?? reader.pendingLength;
    if (length < 0) return null;
    this.#awaitsMemory = !this.ticket.admits(message?.length ?? reader.pendingBytes, length);
    if (message === null || !this.isOpen) return null;
    const own = detachBytes(message);
    this.#unadmitted = this.#awaitsMemory ? own : null;
    if (this.#awaitsMemory) return null;
    this.ticket.delivered(length);
    return own;
  }

  #notifyHalfClosed(): void {
    if (this.#isHalfCloseNotified) return;
    this.#isHalfCloseNotified = true;
    if (this.#reader.isInside) this.abort(Status.INTERNAL, 'unexpected EOF');
    else this.#events?.halfClosed();
  }

  /** Notifies the handler that the stream ended without it. */
  cancel(isExpired?: boolean): void {
    const events = this.#events;
    this.#events = null;
    events?.cancelled(isExpired);
  }

  protected override dataWritten(): void {
    if (!this.#isDrainWanted || this.queuedBytes > this.host.limits.callCreditBytes / 2) return;
    this.#isDrainWanted = false;
    if (this.isOpen) this.#events?.drained();
  }
}
