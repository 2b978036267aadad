/**
 * The calls of one client connection: queues them until a stream is available, dispatches the
 * server's frames to them, and enforces flow control.
 */
import { NumberMap, Status, ReceiveWindow, WindowBudget } from '@conclave/base';

import {
  type ControlQueue,
  type DeadlineWheel,
  ERROR_NAMES,
  ErrorCode,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  Flag,
  Frame,
  type OutBuffer,
  type PeerSettings,
  STREAM_ID_MAX,
  type StreamEvents,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  WriteQueue,
  writeFrameHeader,
} from '@conclave/grpc';
import {
  type ResponseFields,
  type ResponseHeaderOutcome,
  type ResponseStatus,
  statusOfReset,
} from './response-header-reader.js';
import type { ClientCallHost, Http2ClientCall } from './client-call.js';
import { RequestEncoder } from './request-encoder.js';

export interface ClientStreamOptions {
  /** The server's name in error messages. */
  readonly url: string;
  readonly authority: string;
  readonly isSecure: boolean;
  readonly messageBytesMax: number;
  readonly windowBytes: number;
  /** Must be odd. */
  readonly firstStreamId: number;
}

/** The connection that owns the calls. */
export interface ClientStreamOwner {
  readonly deadlines: DeadlineWheel;
  readonly control: ControlQueue;
  /** New streams may be started. */
  readonly isOpen: boolean;
  /** Schedules a write at the end of this event-loop iteration. */
  markDirty(): void;
  /** A control frame was queued in response to the server. */
  controlFrameQueued(): void;
  /** The server has accepted more of a large request, or has sent part of a response. */
  progressed(): void;
  /** Stops accepting calls. The connection closes after its last one. */
  leave(reason: string): void;
  /** The server has certainly not processed this call, so it can be retried. */
  retryUnprocessed(call: Http2ClientCall, reason: string): void;
  /** Closes the connection with a connection error. */
  fail(code: ErrorCode, reason: string): void;
}

/** The number of calls that may wait for a stream. */
const WAITING_MAX = 1_000_000;
/** The connection's receive window is this many initial stream windows. */
const STREAMS_IN_WINDOW = 16;

export class ClientStreams implements ClientCallHost, StreamEvents<ResponseFields> {
  readonly deadlines: DeadlineWheel;
  readonly messageBytesMax: number;
  readonly windowBytes: number;
  readonly connectionWindowBytes: number;
  readonly windowBudget = new WindowBudget(() => performance.now());
  outWindow = WINDOW_DEFAULT;
  upload: Http2ClientCall | null = null;
  readonly #url: string;
  readonly #owner: ClientStreamOwner;
  readonly #control: ControlQueue;
  readonly #calls = new NumberMap<Http2ClientCall>();
  /** The calls that have no stream yet, in order. */
  readonly #waiting = new Set<Http2ClientCall>();
  readonly #encoder: RequestEncoder;
  readonly #writeQueue = new WriteQueue();
  readonly #inbound: ReceiveWindow;
  #nextId: number;
  #streamsMax = Number.POSITIVE_INFINITY;
  #initialWindow = WINDOW_DEFAULT;

  constructor(options: ClientStreamOptions, owner: ClientStreamOwner) {
    this.#url = options.url;
    this.#owner = owner;
    this.#control = owner.control;
    this.deadlines = owner.deadlines;
    this.messageBytesMax = options.messageBytesMax;
    this.windowBytes = options.windowBytes;
    this.#nextId = options.firstStreamId;
    this.#encoder = new RequestEncoder(options.authority, options.isSecure);
    const windowBytes = options.windowBytes * STREAMS_IN_WINDOW;
    this.connectionWindowBytes = Math.min(WINDOW_MAX, Math.max(WINDOW_DEFAULT, windowBytes));
    this.#inbound = new ReceiveWindow(this.connectionWindowBytes);
  }

  /** The number of calls that have a stream. */
  get size(): number {
    return this.#calls.size;
  }

  applySettings(settings: PeerSettings): void {
    if (settings.tableBytes >= 0) this.#encoder.limitTable(settings.tableBytes);
    if (settings.headerListBytes >= 0) this.#encoder.limitList(settings.headerListBytes);
    if (settings.streamsMax >= 0) this.#streamsMax = settings.streamsMax;
    if (settings.initialWindow >= 0) this.#changeWindows(settings.initialWindow);
  }

  write(out: OutBuffer): void {
    this.#writeQueue.write(out);
  }

  /** Removes and returns the calls that have no stream yet. */
  takeWaiting(): Http2ClientCall[] {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    return waiting;
  }

  /** Removes and returns all calls. */
  takeAll(): Http2ClientCall[] {
    const calls = [...this.#calls.values(), ...this.takeWaiting()];
    this.#writeQueue.clear();
    this.#calls.clear();
    return calls;
  }

  /** Hands back the calls that a GOAWAY with this last stream ID leaves unprocessed. */
  retryAbove(lastId: number, reason: string): void {
    const unseen = this.#calls.values().filter((call) => call.id > lastId || !call.areHeadersSent);
    for (const call of unseen) this.#calls.delete(call.id);
    this.#retryUnprocessed(unseen, reason);
  }

  open(call: Http2ClientCall): void {
    if (this.#owner.isOpen && this.#calls.size < this.#streamsMax && this.#waiting.size === 0) {
      this.#begin(call);
    } else if (this.#waiting.size < WAITING_MAX) this.#waiting.add(call);
    else {
      const text = `too many calls are queued for the server at ${this.#url} (limit ${WAITING_MAX})`;
      queueMicrotask(() => call.fail(Status.RESOURCE_EXHAUSTED, text, 'unsent'));
    }
  }

  #begin(call: Http2ClientCall): void {
    call.id = this.#nextId;
    call.outWindow = this.#initialWindow;
    this.#nextId += 2;
    this.#calls.set(call.id, call);
    this.scheduleWrite(call);
    if (this.#nextId > STREAM_ID_MAX) this.#owner.leave('stream IDs are exhausted');
  }

  beginWaiting(): void {
    for (const call of this.#waiting) {
      if (!this.#owner.isOpen || this.#calls.size >= this.#streamsMax) return;
      this.#waiting.delete(call);
      this.#begin(call);
    }
  }

  /**
   * Records that the peer has accepted data. Without a large request that proves nothing, because a proxy
   * also accepts the requests for a server that has stopped.
   */
  dataAccepted(): void {
    if (this.upload !== null) this.#owner.progressed();
  }

  callEnded(call: Http2ClientCall): void {
    if (call === this.upload) this.upload = null;
    if (call.id === 0) {
      this.#waiting.delete(call);
      return;
    }
    if (!this.#calls.delete(call.id)) return;
    // If no headers were sent, the stream ID is simply skipped.
    if (call.areHeadersSent) this.#control.reset(call.id, ErrorCode.CANCEL);
    this.#owner.markDirty();
    if (this.#waiting.size > 0) this.beginWaiting();
  }

  /** Releases a stream that the server has closed. */
  #forget(call: Http2ClientCall): void {
    this.#calls.delete(call.id);
    if (this.#waiting.size > 0) this.beginWaiting();
    if (!this.#owner.isOpen && this.#calls.size === 0) this.#owner.markDirty();
  }

  scheduleWrite(call: Http2ClientCall): void {
    if (call.id === 0) return;
    this.#writeQueue.add(call);
    this.#owner.markDirty();
  }

  sendWindowUpdate(call: Http2ClientCall, bytes: number): void {
    this.#control.windowUpdate(call.id, bytes);
    this.#owner.markDirty();
  }

  #changeWindows(initial: number): void {
    const change = initial - this.#initialWindow;
    this.#initialWindow = initial;
    if (change !== 0) for (const call of this.#calls.values()) this.#widen(call, change);
  }

  #widen(call: Http2ClientCall, change: number): void {
    call.outWindow += change;
    if (call.outWindow > WINDOW_MAX)
      this.#owner.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
    else if (change > 0 && call.queuedBytes > 0) this.scheduleWrite(call);
  }

  onWindowUpdate(id: number, increment: number): void {
    this.dataAccepted();
    if (id !== 0) {
      const call = this.#calls.get(id);
      if (call === undefined) this.#isKnown(id, 'window_update_on_idle_stream');
      else if (increment === 0) this.#resetStream(call, ErrorCode.PROTOCOL_ERROR);
      else this.#widen(call, increment);
      return;
    }
    this.outWindow += increment;
    if (increment === 0) this.#owner.fail(ErrorCode.PROTOCOL_ERROR, 'window_update_of_0');
    else if (this.outWindow > WINDOW_MAX) {
      this.#owner.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
    }
    this.#writeQueue.unblock();
    if (this.#writeQueue.hasReady) this.#owner.markDirty();
  }

  onReset(id: number, code: number): void {
    const call = this.#calls.get(id);
    if (call === undefined) {
      this.#isKnown(id, 'reset_of_idle_stream');
      return;
    }
    this.#forget(call);
    const name = ERROR_NAMES.get(code) ?? String(code);
    const text = `the server at ${this.#url} reset the stream: ${name}`;
    if (code === ErrorCode.REFUSED_STREAM) this.#retryUnprocessed([call], text);
    else call.lost(statusOfReset(code), text, 'lost');
  }

  #retryUnprocessed(calls: readonly Http2ClientCall[], reason: string): void {
    this.#writeQueue.remove(new Set(calls));
    for (const call of calls) this.#owner.retryUnprocessed(call, reason);
  }

  /** Handles response headers or trailers. */
  onHeaders(id: number, isEnd: boolean, outcome: ResponseHeaderOutcome): void {
    const call = this.#calls.get(id);
    if (call === undefined) this.#isKnown(id, 'headers_on_idle_stream');
    else if (outcome.type !== 'fields') {
      this.#resetStream(call, ErrorCode.PROTOCOL_ERROR, `invalid headers (${outcome.type})`);
    } else if (isEnd) this.#finish(call, outcome.end);
    else if (!outcome.isInterim) call.onHeaders(outcome.end);
  }

  /** `end` is the status in the trailers. */
  #finish(call: Http2ClientCall, end: ResponseStatus | null): void {
    // The server has responded, so abandon the rest of the request.
    if (!call.isOutputEnded) {
      this.#control.reset(call.id, ErrorCode.NO_ERROR);
      this.#owner.markDirty();
    }
    this.#forget(call);
    call.inputEnded(end);
  }

  onDataFrame(id: number, length: number): void {
    if (!this.#inbound.take(length)) {
      this.#owner.fail(ErrorCode.FLOW_CONTROL_ERROR, 'connection_window_exceeded');
      return;
    }
    const credit = this.#inbound.refill();
    if (credit > 0) {
      this.#control.windowUpdate(0, credit);
      this.#owner.markDirty();
    }
    const call = this.#calls.get(id);
    if (call === undefined) this.#isKnown(id, 'data_on_idle_stream');
    else if (!call.inbound.take(length)) this.#resetStream(call, ErrorCode.FLOW_CONTROL_ERROR);
  }

  onDataChunk(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    this.#owner.progressed();
    call.input(bytes, lo, hi);
    if (isEnd && this.#calls.has(id)) this.#finish(call, null);
  }

  /** Fails the connection if the client never opened this stream. */
  #isKnown(id: number, reason: string): void {
    if ((id & 1) === 0 || id >= this.#nextId) this.#owner.fail(ErrorCode.PROTOCOL_ERROR, reason);
  }

  /** Handles a stream error, which fails only this call. */
  #resetStream(call: Http2ClientCall, code: ErrorCode, what = ERROR_NAMES.get(code)): void {
    this.#calls.delete(call.id);
    this.#control.reset(call.id, code);
    this.#owner.controlFrameQueued();
    const text = `invalid response from the server at ${this.#url}: ${what}`;
    call.lost(Status.INTERNAL, text, 'lost');
    this.beginWaiting();
  }

  writeHeaders(call: Http2ClientCall, out: OutBuffer): boolean {
    const encoder = this.#encoder;
    const error = encoder.encode(call);
    if (error !== null) {
      call.fail(Status.INTERNAL, error, 'unsent');
      return false;
    }
    call.areHeadersSent = true;
    let type: number = Frame.HEADERS;
    for (let from = 0; from < encoder.length; from += FRAME_BYTES_MAX) {
      const length = Math.min(encoder.length - from, FRAME_BYTES_MAX);
      const flags = from + length === encoder.length ? Flag.END_HEADERS : 0;
      out.reserve(FRAME_HEADER_BYTES + length);
      const at = writeFrameHeader(out.bytes, out.at, length, type, flags, call.id);
      out.bytes.set(encoder.bytes.subarray(from, from + length), at);
      out.at = at + length;
      type = Frame.CONTINUATION;
    }
    return true;
  }
}
