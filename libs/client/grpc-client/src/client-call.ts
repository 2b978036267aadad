/**
 * The client side of one gRPC call.
 *
 * `ended` is the final event and is called exactly once. No message is delivered while input is
 * paused, and the server's status is delivered after the messages that precede it.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  type Metadata,
  Status,
  type StatusCode,
  ReceiveWindow,
  type WindowBudget,
} from '@conclave/base';

import {
  CallOutput,
  type DeadlineWheel,
  type Timer,
  FRAME_BYTES_MAX,
  Flag,
  MessageReader,
  type OutBuffer,
  type StreamWriter,
  WRITE_QUANTUM_BYTES,
  WriteResult,
} from '@conclave/grpc';
import type { OutgoingHeaders } from './request-encoder.js';
import type { ResponseStatus } from './response-header-reader.js';

/** The connection that owns a call. */
export interface ClientCallHost {
  readonly deadlines: DeadlineWheel;
  readonly messageBytesMax: number;
  /** The initial receive window of each stream. */
  readonly windowBytes: number;
  readonly windowBudget: WindowBudget;
  /** The connection's send window. */
  outWindow: number;
  /** Writes the request headers. Returns false, and ends the call, if they are invalid. */
  writeHeaders(call: Http2ClientCall, out: OutBuffer): boolean;
  /** Schedules `call.write` at the end of this event-loop iteration. */
  scheduleWrite(call: Http2ClientCall): void;
  /** The call that has most recently filled a DATA frame. */
  upload: Http2ClientCall | null;
  /** Queues a WINDOW_UPDATE for the call's stream. */
  sendWindowUpdate(call: Http2ClientCall, bytes: number): void;
  /** Releases the call's stream, and resets it if it is still open. */
  callEnded(call: Http2ClientCall): void;
}

/** `send` returns false above this many queued bytes, and `drained` follows at half of it. */
const CREDIT_BYTES = 256 * 1024;

/** The limit on transparent retries of a call that no server has processed. */
const RETRIES_MAX = 3;

interface CallEnd extends ResponseStatus {
  readonly origin: EndOrigin;
}

export class Http2ClientCall implements ClientCall, Timer, OutgoingHeaders, StreamWriter {
  readonly method: string;
  readonly metadata: Metadata;
  readonly timeoutMs: number | null;
  /** 0 until the call has a stream. */
  id = 0;
  timerBucket = -1;
  isQueued = false;
  /** The send window. It is negative if the server has lowered its initial window size. */
  outWindow = 0;
  /** The server may have received the call. */
  areHeadersSent = false;
  /** END_STREAM has been sent. */
  isOutputEnded = false;
  #retries = 0;
  #host: ClientCallHost;
  readonly #events: ClientCallEvents;
  readonly #reader: MessageReader;
  readonly #output = new CallOutput();
  /** The number of messages sent. The first is retained for a transparent retry. */
  #messages = 0;
  #first: Uint8Array | null = null;
  #hasResponse = false;
  #isHalfClosed = false;
  #isEnded = false;
  #isPaused = false;
  #isReading = false;
  #isDrainWanted = false;
  /** The status that the response headers imply, if any. */
  #headerStatus: ResponseStatus | null = null;
  /** The final status, which is delivered after all buffered messages. */
  #end: CallEnd | null = null;
  readonly inbound: ReceiveWindow;

  constructor(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
    host: ClientCallHost,
  ) {
    this.method = method;
    this.metadata = metadata;
    // Rounded, so that calls can share a cached header block.
    this.timeoutMs = timeoutMs === null ? null : Math.max(1, Math.ceil(timeoutMs));
    this.#events = events;
    this.#host = host;
    this.#reader = new MessageReader(host.messageBytesMax);
    this.inbound = new ReceiveWindow(host.windowBytes, host.windowBudget);
    if (timeoutMs !== null) host.deadlines.add(this, timeoutMs);
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get queuedBytes(): number {
    return this.#output.bytes;
  }

  /** False if the retry limit is reached or a sent message is no longer available. */
  get canRetry(): boolean {
    if (this.#isEnded || this.#hasResponse || this.#retries === RETRIES_MAX) return false;
    return !this.areHeadersSent || this.#messages <= 1;
  }

  /** Moves the call to `host`, as if nothing had been sent. */
  resetForRetry(host: ClientCallHost): void {
    if (this.areHeadersSent) {
      this.#output.clear();
      if (this.#first !== null) this.#output.push(this.#first);
    }
    this.#retries++;
    this.#host = host;
    this.id = 0;
    this.areHeadersSent = false;
    this.isOutputEnded = false;
  }

  // Called by the application.

  send(message: Uint8Array): boolean {
    if (this.#isEnded || this.#isHalfClosed) return true;
    if (this.#messages++ === 0) this.#first = message;
    this.#output.push(message);
    this.#host.scheduleWrite(this);
    if (this.#output.bytes < CREDIT_BYTES) return true;
    this.#isDrainWanted = true;
    return false;
  }

  halfClose(): void {
    if (this.#isEnded || this.#isHalfClosed) return;
    this.#isHalfClosed = true;
    this.#host.scheduleWrite(this);
  }

  cancel(): void {
    this.fail(Status.CANCELLED, 'context canceled', 'handler');
  }

  pauseInput(): void {
    this.#isPaused = true;
  }

  resumeInput(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#deliver();
    this.#updateWindow();
  }

  timerFired(): void {
    const origin = this.areHeadersSent ? 'lost' : 'unsent';
    this.fail(Status.DEADLINE_EXCEEDED, 'context deadline exceeded', origin);
  }

  /** Ends the call locally and discards undelivered messages. */
  fail(code: StatusCode, message: string, origin: EndOrigin): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (this.timerBucket >= 0) this.#host.deadlines.remove(this);
    this.#output.clear();
    this.inbound.close();
    this.#host.callEnded(this);
    this.#events.ended(code, message, origin);
  }

  // Called for frames from the server.

  /** Handles response headers that do not end the stream. */
  onHeaders(end: ResponseStatus | null): void {
    this.#hasResponse = true;
    this.#first = null;
    this.#headerStatus ??= end;
  }

  input(bytes: Uint8Array, lo: number, hi: number): void {
    // Ignore the body of an error response, such as a proxy's error page.
    if (this.#headerStatus === null || this.#headerStatus.code === Status.OK) {
      this.#reader.push(bytes, lo, hi);
      this.#deliver();
    }
    this.#updateWindow();
  }

  /** The server has ended the stream. `end` is the status in its trailers. */
  inputEnded(end: ResponseStatus | null): void {
    const status = this.#headerStatus ?? end;
    if (status === null) {
      this.lost(Status.INTERNAL, 'the server ended the response without a status', 'lost');
    } else this.lost(status.code, status.message, 'handler');
  }

  /** Ends the call after the messages that have already arrived. */
  lost(code: StatusCode, message: string, origin: EndOrigin): void {
    this.#end ??= { code, message, origin };
    this.#isHalfClosed = true;
    this.isOutputEnded = true;
    this.#output.clear();
    if (this.#isDrainWanted) this.#notifyDrained();
    this.#deliver();
  }

  #notifyDrained(): void {
    this.#isDrainWanted = false;
    this.#events.drained();
  }

  #deliver(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    while (!this.#isPaused && !this.#isEnded) {
      const message = this.#reader.next();
      if (message === null) break;
      this.#events.message(message);
    }
    this.#isReading = false;
    if (this.#isPaused || this.#isEnded) return;
    const failure = this.#reader.failure;
    if (failure !== null) {
      const text =
        failure.type === 'too-large'
          ? `received message larger than max (${failure.length} vs. ${failure.max})`
          : 'the response is compressed or has invalid framing';
      this.fail(Status.RESOURCE_EXHAUSTED, text, 'handler');
    } else if (this.#end !== null) this.#notifyEnd(this.#end);
  }

  #notifyEnd({ code, message, origin }: CallEnd): void {
    const isCut = code === Status.OK && this.#reader.isInside;
    if (isCut)
      this.fail(Status.INTERNAL, 'the response ended in the middle of a message', 'handler');
    else this.fail(code, message, origin);
  }

  /** Sends WINDOW_UPDATE once part of the window is used, unless the call is paused or has ended. */
  #updateWindow(): void {
    if (this.#isPaused || this.#isEnded || this.#end !== null) return;
    const credit = this.inbound.refill();
    if (credit > 0) this.#host.sendWindowUpdate(this, credit);
  }

  // Writing.

  write(out: OutBuffer): WriteResult {
    if (this.#isEnded) return WriteResult.All;
    if (!this.areHeadersSent && !this.#host.writeHeaders(this, out)) return WriteResult.All;
    const result = this.#output.bytes > 0 ? this.#writeData(out) : WriteResult.All;
    if (this.#isHalfClosed && !this.isOutputEnded && this.#output.bytes === 0) {
      this.isOutputEnded = true;
      this.#output.writeFrame(out, this.id, 0, Flag.END_STREAM);
    }
    return result;
  }

  #writeData(out: OutBuffer): WriteResult {
    const output = this.#output;
    const host = this.#host;
    let quantum = WRITE_QUANTUM_BYTES;
    let result: WriteResult = WriteResult.All;
    while (output.bytes > 0) {
      const window = Math.min(this.outWindow, host.outWindow);
      if (quantum <= 0) result = WriteResult.More;
      else if (window <= 0) {
        result = this.outWindow <= 0 ? WriteResult.StreamBlocked : WriteResult.ConnectionBlocked;
      }
      if (result !== WriteResult.All) break;
      const length = Math.min(output.bytes, FRAME_BYTES_MAX, window);
      this.isOutputEnded = this.#isHalfClosed && length === output.bytes;
      output.writeFrame(out, this.id, length, this.isOutputEnded ? Flag.END_STREAM : 0);
      this.outWindow -= length;
      host.outWindow -= length;
      quantum -= length;
      if (length === FRAME_BYTES_MAX) host.upload = this;
    }
    if (this.#isDrainWanted && output.bytes <= CREDIT_BYTES / 2) this.#notifyDrained();
    return result;
  }
}
