/** The server side of one call: connects its handler to the frames of the connection. */
import {
  type CallHandler,
  ReceiveWindow,
  type RequestHeaders,
  type DeadlineWheel,
  type Timer,
  type ChunkedMessage,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  StreamedMessage,
  type RequestAccount,
  type RequestTicket,
  type TicketHolder,
  detachBytes,
} from '@conclave/base';
import { EtcdError, copyOf } from '@conclave/wire';
import type { CallScheduler } from './call-scheduler.js';
import { COPY_BYTES_MAX, InboundMessages, type InboundOwner, type LinkBudget } from './inbound.js';
import { type CallsOptions, LARGE_REQUEST_CREDITS } from './options.js';
import { OutboundQueue, type OutboundEvents } from './outbound.js';

export const DEADLINE_TEXT = 'context deadline exceeded';

export interface MuxServerContext {
  readonly options: CallsOptions;
  readonly scheduler: CallScheduler;
  readonly budget: LinkBudget;
  readonly account: RequestAccount;
  readonly deadlines: DeadlineWheel | null;
  requestCreditBytes: number;
  /** Whether the client supports `length` frames. */
  sendsLengths: boolean;
  /** Reports that no more frames will be sent for the call. */
  onFinished(callId: number): unknown;
}

export class MuxServerCall
  implements ServerCall, OutboundEvents, InboundOwner, TicketHolder, Timer
{
  readonly headers: RequestHeaders;
  timerBucket = -1;
  readonly #callId: number;
  readonly #context: MuxServerContext;
  readonly #out: OutboundQueue;
  readonly #ticket: RequestTicket;
  /** Created on demand. A single-frame request needs it only if the handler pauses. */
  #in: InboundMessages | null = null;
  /** Null until the handler's `open` has returned. */
  #events: ServerCallEvents | null = null;
  /** The handler ended the call, or the client cancelled it. */
  #isFinished = false;
  /** The request arrived in one frame, so no data may follow. */
  #isSingleFrame = false;
  /** The size of a single-frame request, which counts against the budget. */
  #heldBytes = 0;
  /** The part of the current message that has arrived. During a wait, it includes later messages. */
  #receivedBytes = 0;
  #isInsideMessage = false;
  #awaitsMemory = false;
  #isPaused = false;
  #streamed: StreamedMessage | null = null;

  constructor(callId: number, headers: RequestHeaders, context: MuxServerContext) {
    this.#callId = callId;
    this.headers = headers;
    this.#context = context;
    this.#out = new OutboundQueue(callId, context.options.callCreditBytes, this);
    this.#ticket = context.account.ticket(headers.method, this);
  }

  begin(handler: CallHandler): void {
    if (!this.#ticket.admits(0, null) || this.#isExpired()) return;
    this.#events = handler.open(this);
  }

  /** Starts a call whose request is this one message. */
  beginWithMessage(handler: CallHandler, message: Uint8Array): void {
    this.#isSingleFrame = true;
    const { budget } = this.#context;
    if (budget.held + message.length > budget.max) {
      return this.end(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
    }
    this.#heldBytes = message.length;
    budget.held += message.length;
    this.begin(handler);
    if (this.#isFinished) return;
    this.#admit(message.length, true);
    if (this.#isFinished) return;
    const own = message.length <= COPY_BYTES_MAX ? copyOf(message) : detachBytes(message);
    if (this.#awaitsMemory) this.#input().data(own, true);
    else this.message(own);
    if (this.#in === null) this.#notifyHalfClosed();
    else this.#in.finish(() => this.#notifyHalfClosed());
  }

  /** Sends a unary response that is too large for one frame. */
  sendLargeResponse(message: Uint8Array | ChunkedMessage): void {
    this.#isSingleFrame = true;
    if (message instanceof StreamedMessage) return this.endWithStreamed(message);
    this.sendChunked(message);
    this.end(Status.OK, '');
  }

  #isExpired(): boolean {
    const { timeoutMs } = this.headers;
    const { deadlines } = this.#context;
    if (timeoutMs === null || deadlines === null) return false;
    if (timeoutMs > 0) deadlines.add(this, timeoutMs);
    else this.end(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
    return timeoutMs <= 0;
  }

  // Called by the handler.

  send(message: Uint8Array): boolean {
    if (this.#isFinished || !this.#ticket.responds(message.length)) return true;
    return this.#context.scheduler.message(this.#out, message);
  }

  get acceptsStreamed(): boolean {
    return true;
  }

  sendChunked(message: Uint8Array | ChunkedMessage): boolean {
    if (this.#isFinished) return true;
    const isStreamed = message instanceof StreamedMessage;
    if (!this.#ticket.responds(isStreamed ? 0 : message.length)) return true;
    if (isStreamed) this.#follow(message);
    return this.#context.scheduler.message(this.#out, message);
  }

  endWithStreamed(message: StreamedMessage): void {
    if (this.#isFinished) return message.cancel();
    const { scheduler, sendsLengths } = this.#context;
    const length = { type: 'length', callId: this.#callId, bytes: message.length } as const;
    if (sendsLengths) scheduler.push(this.#out, length);
    this.sendChunked(message);
    this.end(Status.OK, '');
  }

  #follow(message: StreamedMessage): void {
    const { scheduler } = this.#context;
    const out = this.#out;
    this.#streamed = message;
    message.open({
      readable: (bytes) => scheduler.addBytes(out, bytes),
      failed: (status, text) => {
        // The client closes the connection if the end follows part of the message.
        scheduler.clear(out);
        if (this.#isFinished) scheduler.push(out, { type: 'end', status, message: text });
      },
    });
  }

  end(status: StatusCode, message: string): void {
    if (this.#isFinished) return;
    this.#finish();
    this.#context.scheduler.push(this.#out, { type: 'end', status, message });
  }

  pauseInput(): void {
    this.#isPaused = true;
    if (!this.#isFinished) this.#input().pause();
  }

  resumeInput(): void {
    this.#isPaused = false;
    if (!this.#awaitsMemory) this.#in?.resume();
  }

  admitted(): void {
    this.#awaitsMemory = false;
    if (!this.#isInsideMessage) this.#receivedBytes = 0;
    if (!this.#isPaused) this.#in?.resume();
  }

  /** The length of a message is known only at its end. While it waits, the client gets no credit. */
  #admit(fragmentBytes: number, isLast: boolean): void {
    const bytes = (this.#receivedBytes += fragmentBytes);
    this.#isInsideMessage = !isLast;
    this.#awaitsMemory = !this.#ticket.admits(bytes, isLast ? bytes : null);
    if (this.#isFinished) return;
    if (this.#awaitsMemory) this.#input().pause();
    else if (isLast) this.#receivedBytes = 0;
  }

  // Called for frames from the client.

  data(fragment: Uint8Array, last: boolean): 'ok' | 'over-credit' | 'bad-order' {
    if (this.#isSingleFrame) return 'bad-order';
    if (!this.#isFinished) this.#admit(fragment.length, last);
    if (this.#isFinished) return 'ok';
    const outcome = this.#input().data(fragment, last);
    if (outcome !== 'too-large') return outcome;
    this.abort(
      Status.RESOURCE_EXHAUSTED,
      'the request exceeds the maximum message size of the connection',
    );
    return 'ok';
  }

  halfClosed(): boolean {
    if (this.#isSingleFrame) return false;
    if (this.#isFinished && this.#in === null) return true;
    return this.#input().finish(() => this.#notifyHalfClosed());
  }

  addCredit(bytes: number): void {
    this.#context.scheduler.addCredit(this.#out, bytes);
  }

  /** The client cancelled the call, or the connection was closed. */
  cancelled(): void {
    const wasFinished = this.#isFinished;
    this.#context.scheduler.drop(this.#out);
    this.#streamed?.cancel();
    this.#finish();
    this.ended();
    if (!wasFinished) this.#events?.cancelled();
  }

  /** Ends the call with a status and cancels its handler. */
  abort(status: StatusCode, message: string): void {
    if (this.#isFinished) return;
    const events = this.#events;
    this.end(status, message);
    events?.cancelled(status === Status.DEADLINE_EXCEEDED);
  }

  timerFired(): void {
    this.abort(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
  }

  // Called by the inbound and outbound queues.

  message(bytes: Uint8Array): void {
    if (this.#isFinished) return;
    this.#ticket.delivered(bytes.length);
    this.#events?.message(bytes);
  }

  credit(bytes: number): void {
    this.#context.scheduler.control({ type: 'credit', callId: this.#callId, bytes });
  }

  drained(): void {
    if (!this.#isFinished) this.#events?.drained();
  }

  /** The final frame has been sent. */
  ended(): void {
    this.#ticket.release();
    this.#context.onFinished(this.#callId);
  }

  #notifyHalfClosed(): void {
    if (!this.#isFinished) this.#events?.halfClosed();
  }

  #input(): InboundMessages {
    if (this.#in !== null) return this.#in;
    const { options, budget, requestCreditBytes } = this.#context;
    this.#in = new InboundMessages(
      new ReceiveWindow(requestCreditBytes),
      options.requestBytesMax,
      budget,
      this,
    );
    this.#in.largeCreditBytes = LARGE_REQUEST_CREDITS * options.callCreditBytes;
    return this.#in;
  }

  #finish(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#context.budget.held -= this.#heldBytes;
    this.#heldBytes = 0;
    if (this.timerBucket >= 0) this.#context.deadlines?.remove(this);
    this.#in?.drop();
  }
}
