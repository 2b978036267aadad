/**
 * The streams of one server connection: opens them, dispatches their frames, and enforces the
 * stream states and flow control of RFC 9113.
 */
import { ReceiveWindow, Status, type RequestAccount, type RequestMemory } from '@conclave/base';
import { type PacedConnection, RENEWAL_METHOD } from '@conclave/overload';
import { TokenBucket } from '@conclave/sockets';

import type { ControlQueue } from '../http2/control-queue.js';
import type { DeadlineWheel } from '../deadlines.js';
import type { FloodCounters, PingPolicy } from './floods.js';
import { ErrorCode, Setting, WINDOW_DEFAULT, WINDOW_MAX } from '../http2/frames.js';
import { ResponseEncoder } from '../hpack/hpack-encoder.js';
import type { GrpcLimits } from '../limits.js';
import { EMPTY_HEADERS, PLAIN_ENCODING } from '../messages/metadata.js';
import type { OutBuffer } from '../http2/out-buffer.js';
import type { DecodedRequest, RequestHeaderOutcome } from './request-header-reader.js';
import { Http2ServerCall } from './server-call.js';
import type { ServerStream } from './server-stream.js';
import { StreamTable } from './stream-table.js';
import { UnaryDispatcher, type UnaryDispatcherHost } from './unary-dispatcher.js';
import { WriteQueue } from '../http2/write-queue.js';
import type { StreamEvents } from '../http2/frame-reader.js';

/** The connection that owns the streams. */
export interface StreamOwner {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly control: ControlQueue;
  readonly floods: FloodCounters;
  readonly pings: PingPolicy;
  readonly input: Pick<PacedConnection, 'suspend'>;
  /** The final GOAWAY has been sent, so new streams are ignored. */
  readonly isLeaving: boolean;
  /** Schedules a write at the end of this event-loop iteration. */
  markDirty(): void;
  /** A control frame was queued in response to the client. */
  controlFrameQueued(): void;
  streamClosed(): void;
  /** Closes the connection with a connection error. */
  fail(code: ErrorCode, reason: string): void;
  /** Closes the connection with ENHANCE_YOUR_CALM. */
  rejectAbuse(reason: string): void;
}

const nowMs = (): number => performance.now();

/**
 * On a slow link, a client's pings and health checks wait behind its large request. The server shows that
 * it is alive by granting credit each time this much has arrived in large frames.
 */
const UPLOAD_REPORT_BYTES = 32 * 1024;
const LARGE_FRAME_BYTES = 8 * 1024;
/** Calls that the server has delayed time out soon after they are read, so this many count as one reset. */
const DELAYED_RESETS = 16;

export class StreamDispatcher implements UnaryDispatcherHost, StreamEvents<DecodedRequest> {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly account: RequestAccount;
  readonly encoder = new ResponseEncoder();
  outWindow = WINDOW_DEFAULT;
  initialWindow = WINDOW_DEFAULT;
  receiveWindowBytes: number;
  queuedBytes = 0;
  callsOpened = 0;
  /** The streams that the rest of the current input resets, if they are known. Their calls do not start. */
  canceled: ReadonlySet<number> | null = null;
  readonly #owner: StreamOwner;
  readonly #requests: RequestMemory;
  readonly #control: ControlQueue;
  readonly #floods: FloodCounters;
  readonly #pings: PingPolicy;
  readonly #streams = new StreamTable();
  readonly #writeQueue = new WriteQueue();
  readonly #unary = new UnaryDispatcher(this, this.#streams);
  readonly #opened: TokenBucket | null;
  /** Refilled as bytes arrive, so a paused call blocks only its own stream. */
  readonly #inbound: ReceiveWindow;
  /** The bytes in large frames since the connection's last WINDOW_UPDATE. */
  #uploadedBytes = 0;
  #isSuspended = false;
  #delayedResets = 0;
  #isExempt = false;
  /** The last stream that was opened for renewals. */
  #renewalId = 0;

  constructor(owner: StreamOwner, openedMs: number, requests: RequestMemory) {
    const { limits } = owner;
    this.limits = limits;
    this.account = requests.account();
    this.#requests = requests;
    // A client may send this much of each request before it is admitted.
    this.receiveWindowBytes = requests.isPlentiful ? limits.callCreditBytes : WINDOW_DEFAULT;
    this.deadlines = owner.deadlines;
    this.#owner = owner;
    this.#control = owner.control;
    this.#floods = owner.floods;
    this.#pings = owner.pings;
    const perSecond = limits.callsPerSecond;
    this.#opened = perSecond > 0 ? new TokenBucket(perSecond, perSecond, openedMs) : null;
    this.#inbound = new ReceiveWindow(limits.connectionWindowBytes);
  }

  get size(): number {
    return this.#streams.calls.size;
  }

  /** The highest stream ID that may have been processed, for GOAWAY. */
  get lastStreamId(): number {
    return this.#streams.takenId;
  }

  /** Runs after all frames of one socket read have been dispatched. */
  readEnded(): void {
    this.#unary.onReadEnded();
  }

  write(out: OutBuffer): void {
    this.#writeQueue.write(out);
  }

  /** Resets the streams whose client has stopped reading, and calls `onStalled` before each. */
  sweep(now: number, mayPause: boolean, onStalled: () => void): void {
    for (const call of this.#streams.sweep(now, this.queuedBytes, this.limits)) {
      const method = call instanceof Http2ServerCall ? call.headers.method : '';
      if (mayPause && this.limits.pausableMethods.includes(method)) continue;
      onStalled();
      this.#resetStream(call.id, ErrorCode.CANCEL);
    }
    this.#writeQueue.prune(this.size);
  }

  /** Ends every open call with UNAVAILABLE. */
  endCalls(message: string): void {
    for (const call of this.#streams.calls.values()) call.abort(Status.UNAVAILABLE, message);
  }

  /** Discards all streams and cancels their handlers. */
  close(): void {
    this.#unary.forget();
    this.#writeQueue.clear();
    for (const call of this.#streams.clear()) call.discard();
  }

  /** Announces a stream limit of 1, because some clients treat 0 as an error. It is not enforced. */
  setSuspended(isSuspended: boolean): void {
    if (isSuspended === this.#isSuspended) return;
    this.#isSuspended = isSuspended;
    const streamsMax = isSuspended ? 1 : this.limits.concurrentStreamsMax;
    this.#control.settings([[Setting.MAX_CONCURRENT_STREAMS, streamsMax]]);
    this.#owner.markDirty();
  }

  get isSuspendable(): boolean {
    return !this.#isExempt && this.#streams.calls.get(this.#renewalId) !== undefined;
  }

  shareExceeded(): void {
    this.#owner.input.suspend(this.size);
  }

  exemptFromSuspension(): void {
    this.#isExempt = true;
    this.setSuspended(false);
  }

  /** Applies a new SETTINGS_INITIAL_WINDOW_SIZE. Returns false if a window overflows. */
  changeWindows(initial: number): boolean {
    const change = initial - this.initialWindow;
    if (change === 0) return true;
    this.initialWindow = initial;
    for (const call of this.#streams.calls.values()) {
      call.outWindow += change;
      if (call.outWindow > WINDOW_MAX) {
        this.#owner.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
        return false;
      }
      if (change > 0 && call.queuedBytes > 0) this.scheduleWrite(call);
    }
    return true;
  }

  /**
   * Lets a client that sends large requests send each at once, which saves a round trip. Such requests
   * cannot wait unread, so memory must be plentiful.
   */
  widenWindows(): void {
    const more = (this.limits.connectionWindowBytes >> 1) - this.receiveWindowBytes;
    if (more <= 0 || !this.#requests.isPlentiful) return;
    this.receiveWindowBytes += more;
    for (const call of this.#streams.calls.values()) {
      if (call instanceof Http2ServerCall) call.inbound.widen(more);
    }
    this.#control.settings([[Setting.INITIAL_WINDOW_SIZE, this.receiveWindowBytes]]);
    this.#owner.markDirty();
  }

  onWindowUpdate(id: number, increment: number): void {
    if (id === 0) {
      this.outWindow += increment;
      if (this.outWindow > WINDOW_MAX)
        this.#owner.fail(ErrorCode.FLOW_CONTROL_ERROR, 'window_overflow');
      this.#writeQueue.unblock();
      if (this.#writeQueue.hasReady) this.#owner.markDirty();
      return;
    }
    this.#unary.openPending();
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      this.#isKnown(id, 'window_update_on_idle_stream');
      return;
    }
    call.outWindow += increment;
    if (increment === 0) this.#resetStream(id, ErrorCode.PROTOCOL_ERROR);
    else if (call.outWindow > WINDOW_MAX) this.#resetStream(id, ErrorCode.FLOW_CONTROL_ERROR);
    else if (call.queuedBytes > 0) this.scheduleWrite(call);
  }

  onReset(id: number): void {
    this.#unary.openPending();
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      if (this.#isKnown(id, 'reset_of_idle_stream')) this.#countReset();
      return;
    }
    // A reset is not rapid if the response has started or the call has been open for a while.
    const isRapid = !call.areHeadersSent && !this.#streams.isOld(id);
    this.#forget(call);
    call.discard();
    if (isRapid) this.#countReset();
  }

  /** Returns false, and fails the connection, if the stream is idle. */
  #isKnown(id: number, reason: string): boolean {
    if (this.#streams.isKnown(id)) return true;
    this.#owner.fail(ErrorCode.PROTOCOL_ERROR, reason);
    return false;
  }

  onDataFrame(id: number, length: number): void {
    if (!this.#inbound.take(length)) {
      this.#owner.fail(ErrorCode.FLOW_CONTROL_ERROR, 'connection_window_exceeded');
      return;
    }
    if (length >= LARGE_FRAME_BYTES) this.#uploadedBytes += length;
    const isReportDue = this.#uploadedBytes >= UPLOAD_REPORT_BYTES;
    const credit = isReportDue ? this.#inbound.grant() : this.#inbound.refill();
    if (credit > 0) {
      this.#uploadedBytes = 0;
      this.#control.windowUpdate(0, credit);
      this.#owner.markDirty();
    }
    if (!this.#unary.onDataFrame(id, length)) this.countData(id, length);
  }

  countData(id: number, length: number): void {
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      const isKnown = this.#isKnown(id, 'data_on_idle_stream');
      if (isKnown && !this.#streams.isAbandoned(id)) this.#resetStream(id, ErrorCode.STREAM_CLOSED);
    } else if (call.isInputEnded || !(call instanceof Http2ServerCall))
      this.#resetStream(id, ErrorCode.STREAM_CLOSED);
    else if (!call.inbound.take(length)) this.#resetStream(id, ErrorCode.FLOW_CONTROL_ERROR);
  }

  onDataChunk(id: number, bytes: Buffer, lo: number, hi: number, isEnd: boolean): void {
    if (this.#unary.onDataChunk(id, bytes, lo, hi, isEnd)) return;
    const call = this.#streams.calls.get(id);
    if (!(call instanceof Http2ServerCall)) return;
    call.input(bytes, lo, hi);
    if (isEnd) call.inputEnded();
  }

  /** Handles the headers of a new call, or request trailers. */
  onHeaders(id: number, isEnd: boolean, outcome: RequestHeaderOutcome): void {
    this.#unary.openPending();
    if (id > this.#streams.seenId) {
      this.#streams.seenId = id;
      this.#open(id, isEnd, outcome);
      return;
    }
    const call = this.#streams.calls.get(id);
    if (call === undefined) {
      if (!this.#streams.isAbandoned(id))
        this.#owner.fail(ErrorCode.PROTOCOL_ERROR, 'old_stream_id');
    } else if (call.isInputEnded || !(call instanceof Http2ServerCall))
      this.#resetStream(id, ErrorCode.STREAM_CLOSED);
    else if (!isEnd) this.#resetStream(id, ErrorCode.PROTOCOL_ERROR);
    else call.inputEnded();
  }

  #open(id: number, isEnd: boolean, outcome: RequestHeaderOutcome): void {
    const { limits } = this;
    if (this.#owner.isLeaving) {
      // The final GOAWAY has informed the client that this stream is not processed.
      this.#streams.abandon(id);
      return;
    }
    if (this.#opened !== null && !this.#opened.take(nowMs())) {
      this.#owner.rejectAbuse('too_many_calls');
      return;
    }
    this.#streams.takenId = id;
    this.callsOpened++;
    if (this.canceled?.has(id) === true) return this.#streams.abandon(id);
    const isFull =
      this.#streams.calls.size >= limits.concurrentStreamsMax ||
      this.queuedBytes > limits.connectionQueueBytesMax ||
      this.#streams.heldBytes > limits.heldMetadataBytesMax;
    if (isFull) this.#refuse(id, isEnd, ErrorCode.REFUSED_STREAM);
    else if (outcome.type === 'malformed') this.#refuse(id, isEnd, ErrorCode.PROTOCOL_ERROR);
    else if (outcome.type !== 'request') this.#refuse(id, isEnd, ErrorCode.ENHANCE_YOUR_CALM);
    else if (outcome.unaryHandler !== null && !isEnd) this.#unary.wait(id, outcome);
    else this.start(id, isEnd, outcome);
  }

  start(id: number, isEnd: boolean, request: DecodedRequest): void {
    const { result, handler, heldBytes } = request;
    const headers = result.ok ? result.headers : EMPTY_HEADERS;
    const form = result.ok ? result : PLAIN_ENCODING;
    const call = new Http2ServerCall(id, headers, form, this.initialWindow, this);
    call.heldBytes = heldBytes;
    this.#streams.add(call);
    if (headers.method === RENEWAL_METHOD) this.#renewalId = id;
    this.#floods.used();
    if (!result.ok) call.refuse(result.httpStatus, result.code, result.message);
    else if (handler !== null) call.start(handler);
    else call.end(Status.UNIMPLEMENTED, `unknown service ${result.service}`);
    if (isEnd) call.inputEnded();
  }

  /** Resets a stream that never became a call. */
  #refuse(id: number, isEnd: boolean, code: ErrorCode): void {
    if (!isEnd) this.#streams.abandon(id);
    this.#control.reset(id, code);
    this.#owner.controlFrameQueued();
    this.#countReset();
  }

  /** Handles a stream error: resets the stream and cancels its handler. */
  #resetStream(id: number, code: ErrorCode): void {
    const call = this.#streams.calls.get(id);
    if (call === undefined || !call.isInputEnded) this.#streams.abandon(id);
    this.#control.reset(id, code);
    this.#owner.controlFrameQueued();
    if (call !== undefined) {
      this.#forget(call);
      call.discard();
    }
    this.#countReset();
  }

  #forget(call: ServerStream): void {
    this.#streams.remove(call);
    if (call.id === this.#renewalId) this.setSuspended(false);
    this.#owner.streamClosed();
  }

  callEnded(call: ServerStream): void {
    if (!call.isInputEnded) this.#streams.abandon(call.id);
    this.#floods.onCallCompleted();
    this.#forget(call);
  }

  sendWindowUpdate(id: number, bytes: number): void {
    this.#control.windowUpdate(id, bytes);
    this.#owner.markDirty();
  }

  scheduleWrite(call: ServerStream): void {
    this.#writeQueue.add(call);
    this.#owner.markDirty();
  }

  countQueued(bytes: number): void {
    this.queuedBytes += bytes;
  }

  countMessage(): void {
    this.#floods.used();
  }

  onFrameSent(isUse: boolean): void {
    this.#pings.onFrameSent();
    if (isUse) this.#floods.used();
  }

  #countReset(): void {
    const isDelayed = this.canceled !== null || this.#isSuspended;
    if (isDelayed && ++this.#delayedResets % DELAYED_RESETS !== 0) return;
    if (!this.#floods.allowsReset(nowMs)) this.#owner.rejectAbuse('too_many_resets');
  }
}
