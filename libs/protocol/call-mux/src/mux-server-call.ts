/**
 * One Call as the answering side has it: what its handler may do, and what comes for it.
 */
import {
  type CallHandler,
  type RequestHeaders,
  type DeadlineWheel,
  type Expiring,
  type LongMessage,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
} from '@conclave/base';
import { EtcdError, copyOf } from '@conclave/wire';
import type { CallScheduler } from './call-scheduler.js';
import { COPY_BYTES_MAX, InboundMessages, type InboundOwner, type LinkBudget } from './inbound.js';
import type { CallsOptions } from './options.js';
import { OutboundQueue, type OutboundEvents } from './outbound.js';

export const DEADLINE_TEXT = 'context deadline exceeded';

export interface MuxServerContext {
  readonly options: CallsOptions;
  readonly scheduler: CallScheduler;
  readonly budget: LinkBudget;
  readonly deadlines: DeadlineWheel | null;
  /** Nothing more will leave of the Call. */
  onFinished(callId: number): unknown;
}

export class MuxServerCall implements ServerCall, OutboundEvents, InboundOwner, Expiring {
  readonly headers: RequestHeaders;
  deadlineBucket = -1;
  readonly #callId: number;
  readonly #context: MuxServerContext;
  readonly #out: OutboundQueue;
  /** Null: the request came whole, and its handler never asked to wait. */
  #in: InboundMessages | null = null;
  /** Null until the handler answered `open`; what comes meanwhile cannot be, for frames follow. */
  #events: ServerCallEvents | null = null;
  /** The handler ended it, or the other side cancelled. */
  #isFinished = false;
  /** The request came in one frame: nothing may follow. */
  #isSingleFrame = false;
  /** Of such a request. */
  #heldBytes = 0;

  constructor(callId: number, headers: RequestHeaders, context: MuxServerContext) {
    this.#callId = callId;
    this.headers = headers;
    this.#context = context;
    this.#out = new OutboundQueue(callId, context.options.callCreditBytes, this);
  }

  begin(handler: CallHandler): void {
    if (this.#isExpired()) return;
    this.#events = handler.open(this);
  }

  /** The request is one message, and all there is. */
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
    this.message(message.length <= COPY_BYTES_MAX ? copyOf(message) : message);
    if (this.#in === null) this.#notifyHalfClosed();
    else this.#in.finish(() => this.#notifyHalfClosed());
  }

  /** It came whole and was answered so: only its answer is too large for one frame. */
  sendLargeResponse(message: Uint8Array | LongMessage): void {
    this.#isSingleFrame = true;
    this.#context.scheduler.message(this.#out, message);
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

  // ------------------------------------------------------------------ the handler's side

  send(message: Uint8Array): boolean {
    return this.#isFinished || this.#context.scheduler.message(this.#out, message);
  }

  sendLong(message: LongMessage): boolean {
    return this.#isFinished || this.#context.scheduler.message(this.#out, message);
  }

  end(status: StatusCode, message: string): void {
    if (this.#isFinished) return;
    this.#finish();
    this.#context.scheduler.push(this.#out, { type: 'end', status, message });
  }

  pauseInput(): void {
    if (!this.#isFinished) this.#input().pause();
  }

  resumeInput(): void {
    this.#in?.resume();
  }

  // ------------------------------------------------------------------ the other side

  data(fragment: Uint8Array, last: boolean): 'ok' | 'over-credit' | 'bad-order' {
    if (this.#isSingleFrame) return 'bad-order';
    if (this.#isFinished && this.#in === null) return 'ok';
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

  /** The other side cancelled, or the link is gone. */
  cancelled(): void {
    const wasFinished = this.#isFinished;
    this.#context.scheduler.drop(this.#out);
    this.#finish();
    this.#context.onFinished(this.#callId);
    if (!wasFinished) this.#events?.cancelled();
  }

  /** We end it, and its handler hears that it is over. */
  abort(status: StatusCode, message: string): void {
    if (this.#isFinished) return;
    const events = this.#events;
    this.end(status, message);
    events?.cancelled();
  }

  deadlineExceeded(): void {
    this.deadlineBucket = -1;
    this.abort(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
  }

  // ------------------------------------------------------------------ its own parts

  message(bytes: Uint8Array): void {
    if (!this.#isFinished) this.#events?.message(bytes);
  }

  credit(bytes: number): void {
    this.#context.scheduler.control({ type: 'credit', callId: this.#callId, bytes });
  }

  drained(): void {
    if (!this.#isFinished) this.#events?.drained();
  }

  /** Its last frame has left. */
  ended(): void {
    this.#context.onFinished(this.#callId);
  }

  #notifyHalfClosed(): void {
    if (!this.#isFinished) this.#events?.halfClosed();
  }

  #input(): InboundMessages {
    const { options, budget } = this.#context;
    this.#in ??= new InboundMessages(
      options.callCreditBytes,
      options.requestBytesMax,
      budget,
      this,
    );
    return this.#in;
  }

  #finish(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#context.budget.held -= this.#heldBytes;
    this.#heldBytes = 0;
    if (this.deadlineBucket >= 0) this.#context.deadlines?.remove(this);
    this.#in?.drop();
  }
}
