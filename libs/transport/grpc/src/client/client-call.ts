/**
 * One gRPC call asked from here, as a `ClientCall`.
 *
 * Invariants: `ended` is told exactly once and last; no message is told while the input is paused, and an end
 * that the server tells waits behind the messages before it.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  type Metadata,
  Status,
  type StatusCode,
} from '@conclave/base';

import { CallOutput } from '../messages/call-output.js';
import type { DeadlineWheel, Expiring } from '../deadlines.js';
import { Flag, FRAME_BYTES_MAX } from '../http2/frames.js';
import { MessageReader } from '../messages/framing.js';
import type { OutBuffer } from '../http2/out-buffer.js';
import { WRITE_QUANTUM_BYTES, type StreamWriter, WriteResult } from '../http2/write-queue.js';
import type { OutgoingHeaders } from './request-encoder.js';
import type { ResponseStatus } from './response-status.js';

/** What a call needs from the connection it belongs to. */
export interface ClientCallHost {
  readonly deadlines: DeadlineWheel;
  readonly messageBytesMax: number;
  /** Bytes that a server may have on the way on one stream. */
  readonly windowBytes: number;
  /** Credit for DATA of ours on the whole connection. */
  outWindow: number;
  /** Writes the HEADERS of a call; false: they cannot be written, and the call has ended. */
  writeHeaders(call: Http2ClientCall, out: OutBuffer): boolean;
  /** Have `call.write` run at the end of this turn. */
  scheduleWrite(call: Http2ClientCall): void;
  /** The server may send so much more on this stream. */
  sendWindowUpdate(call: Http2ClientCall, bytes: number): void;
  /** Nobody here wants to know more of the call. */
  callEnded(call: Http2ClientCall): void;
}

/** Queued messages above this make `send` answer false; at half of it comes `drained`. */
const CREDIT_BYTES = 256 * 1024;

/** So often a call begins again that no server has begun. */
const RETRIES_MAX = 3;

interface CallEnd extends ResponseStatus {
  readonly origin: EndOrigin;
}

export class Http2ClientCall implements ClientCall, Expiring, OutgoingHeaders, StreamWriter {
  readonly method: string;
  readonly metadata: Metadata;
  readonly timeoutMs: number | null;
  /** 0: it has no stream yet. */
  id = 0;
  deadlineBucket = -1;
  isQueued = false;
  /** Credit for DATA of ours; below zero after a server lowered its initial window. */
  outWindow = 0;
  /** The server may know of the call. */
  areHeadersSent = false;
  /** All that we say was said: END_STREAM. */
  isOutputEnded = false;
  #retries = 0;
  #host: ClientCallHost;
  readonly #events: ClientCallEvents;
  readonly #reader: MessageReader;
  readonly #output = new CallOutput();
  /** Messages that were to be sent, and the first of them, for a call that must begin again. */
  #messages = 0;
  #first: Uint8Array | null = null;
  #hasResponse = false;
  #isHalfClosed = false;
  #isEnded = false;
  #isPaused = false;
  #isReading = false;
  #isDrainWanted = false;
  /** What the head of the answer says of its end. */
  #headerStatus: ResponseStatus | null = null;
  /** The stream is over; told once all messages before it are. */
  #end: CallEnd | null = null;
  #inWindow: number;
  #inUsed = 0;

  constructor(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
    host: ClientCallHost,
  ) {
    this.method = method;
    this.metadata = metadata;
    // Whole, so that the heads of many calls are alike.
    this.timeoutMs = timeoutMs === null ? null : Math.max(1, Math.ceil(timeoutMs));
    this.#events = events;
    this.#host = host;
    this.#reader = new MessageReader(host.messageBytesMax);
    this.#inWindow = host.windowBytes;
    if (timeoutMs !== null) host.deadlines.add(this, timeoutMs);
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get queuedBytes(): number {
    return this.#output.bytes;
  }

  /** Of a call that no server has begun: false if more was sent than is still known, or too often. */
  get canRetry(): boolean {
    if (this.#isEnded || this.#hasResponse || this.#retries === RETRIES_MAX) return false;
    return !this.areHeadersSent || this.#messages <= 1;
  }

  /** From now on the call is this connection's, as if nothing had been sent. */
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

  // ------------------------------------------------------------------ who asks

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

  deadlineExceeded(): void {
    const origin = this.areHeadersSent ? 'lost' : 'unsent';
    this.fail(Status.DEADLINE_EXCEEDED, 'context deadline exceeded', origin);
  }

  /** Ends the call from this side; what was not told yet is dropped. */
  fail(code: StatusCode, message: string, origin: EndOrigin): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (this.deadlineBucket >= 0) this.#host.deadlines.remove(this);
    this.#output.clear();
    this.#host.callEnded(this);
    this.#events.ended(code, message, origin);
  }

  // ------------------------------------------------------------------ the server

  /** The head of an answer that goes on. */
  onHeaders(end: ResponseStatus | null): void {
    this.#hasResponse = true;
    this.#first = null;
    this.#headerStatus ??= end;
  }

  /** Counts a DATA frame of `length` bytes; false if the server had no credit for it. */
  countInput(length: number): boolean {
    this.#inWindow -= length;
    this.#inUsed += length;
    return this.#inWindow >= 0;
  }

  input(bytes: Uint8Array, lo: number, hi: number): void {
    // A page of a proxy's, say: its status has told enough.
    if (this.#headerStatus === null || this.#headerStatus.code === Status.OK) {
      this.#reader.push(bytes, lo, hi);
      this.#deliver();
    }
    this.#updateWindow();
  }

  /** The server has ended the stream; `end` is what its trailers told. */
  inputEnded(end: ResponseStatus | null): void {
    const status = this.#headerStatus ?? end;
    if (status === null) {
      this.lost(Status.INTERNAL, 'the server ended the response without a status', 'lost');
    } else this.lost(status.code, status.message, 'handler');
  }

  /** Nothing more will come; what did come is told before. */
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

  /** Gives back what was used, half a window at a time, unless nobody wants more. */
  #updateWindow(): void {
    if (this.#inUsed * 2 < this.#host.windowBytes || this.#isPaused) return;
    if (this.#isEnded || this.#end !== null) return;
    this.#inWindow += this.#inUsed;
    this.#host.sendWindowUpdate(this, this.#inUsed);
    this.#inUsed = 0;
  }

  // ------------------------------------------------------------------ writing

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
    }
    if (this.#isDrainWanted && output.bytes <= CREDIT_BYTES / 2) this.#notifyDrained();
    return result;
  }
}
