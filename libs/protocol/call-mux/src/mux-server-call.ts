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
import { COPY_BYTES_MAX, Inbound, type InboundOwner, type LinkBudget } from './inbound.js';
import type { CallsOptions } from './options.js';
import { Outbound, type OutboundEvents } from './outbound.js';

export const DEADLINE_TEXT = 'context deadline exceeded';

export interface AnswererParts {
  readonly options: CallsOptions;
  readonly scheduler: CallScheduler;
  readonly budget: LinkBudget;
  readonly deadlines: DeadlineWheel | null;
  /** Nothing more will leave of the Call. */
  over(callId: number): unknown;
}

export class AnsweredCall implements ServerCall, OutboundEvents, InboundOwner, Expiring {
  readonly headers: RequestHeaders;
  deadlineBucket = -1;
  readonly #callId: number;
  readonly #parts: AnswererParts;
  readonly #out: Outbound;
  /** Null: the request came whole, and its handler never asked to wait. */
  #in: Inbound | null = null;
  /** Null until the handler answered `open`; what comes meanwhile cannot be, for frames follow. */
  #events: ServerCallEvents | null = null;
  /** The handler ended it, or the other side cancelled. */
  #over = false;
  /** The request came in one frame: nothing may follow. */
  #isWhole = false;
  /** Of such a request. */
  #heldBytes = 0;

  constructor(callId: number, head: RequestHeaders, parts: AnswererParts) {
    this.#callId = callId;
    this.headers = head;
    this.#parts = parts;
    this.#out = new Outbound(callId, parts.options.callCreditBytes, this);
  }

  begin(handler: CallHandler): void {
    if (this.#isLate()) return;
    this.#events = handler.open(this);
  }

  /** The request is one message, and all there is. */
  beginWhole(handler: CallHandler, message: Uint8Array): void {
    this.#isWhole = true;
    const { budget } = this.#parts;
    if (budget.held + message.length > budget.max) {
      return this.end(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
    }
    this.#heldBytes = message.length;
    budget.held += message.length;
    this.begin(handler);
    if (this.#over) return;
    this.message(message.length <= COPY_BYTES_MAX ? copyOf(message) : message);
    if (this.#in === null) this.#tellHalfClosed();
    else this.#in.finish(() => this.#tellHalfClosed());
  }

  /** It came whole and was answered so: only its answer is too large for one frame. */
  answerWhole(message: Uint8Array | LongMessage): void {
    this.#isWhole = true;
    this.#parts.scheduler.message(this.#out, message);
    this.end(Status.OK, '');
  }

  #isLate(): boolean {
    const { timeoutMs } = this.headers;
    const { deadlines } = this.#parts;
    if (timeoutMs === null || deadlines === null) return false;
    if (timeoutMs > 0) deadlines.add(this, timeoutMs);
    else this.end(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
    return timeoutMs <= 0;
  }

  // ------------------------------------------------------------------ the handler's side

  send(message: Uint8Array): boolean {
    return this.#over || this.#parts.scheduler.message(this.#out, message);
  }

  sendLong(message: LongMessage): boolean {
    return this.#over || this.#parts.scheduler.message(this.#out, message);
  }

  end(status: StatusCode, message: string): void {
    if (this.#over) return;
    this.#finish();
    this.#parts.scheduler.push(this.#out, { type: 'end', status, message });
  }

  pauseInput(): void {
    if (!this.#over) this.#input().pause();
  }

  resumeInput(): void {
    this.#in?.resume();
  }

  // ------------------------------------------------------------------ the other side

  data(fragment: Uint8Array, last: boolean): 'ok' | 'over-credit' | 'bad-order' {
    if (this.#isWhole) return 'bad-order';
    if (this.#over && this.#in === null) return 'ok';
    const outcome = this.#input().data(fragment, last);
    if (outcome !== 'too-large') return outcome;
    this.breakOff(
      Status.RESOURCE_EXHAUSTED,
      'the request exceeds the maximum message size of the connection',
    );
    return 'ok';
  }

  halfClosed(): boolean {
    if (this.#isWhole) return false;
    if (this.#over && this.#in === null) return true;
    return this.#input().finish(() => this.#tellHalfClosed());
  }

  addCredit(bytes: number): void {
    this.#parts.scheduler.addCredit(this.#out, bytes);
  }

  /** The other side cancelled, or the link is gone. */
  cancelled(): void {
    const wasOver = this.#over;
    this.#parts.scheduler.drop(this.#out);
    this.#finish();
    this.#parts.over(this.#callId);
    if (!wasOver) this.#events?.cancelled();
  }

  /** We end it, and its handler hears that it is over. */
  breakOff(status: StatusCode, message: string): void {
    if (this.#over) return;
    const events = this.#events;
    this.end(status, message);
    events?.cancelled();
  }

  deadlineExceeded(): void {
    this.deadlineBucket = -1;
    this.breakOff(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
  }

  // ------------------------------------------------------------------ its own parts

  message(bytes: Uint8Array): void {
    if (!this.#over) this.#events?.message(bytes);
  }

  credit(bytes: number): void {
    this.#parts.scheduler.control({ type: 'credit', callId: this.#callId, bytes });
  }

  drained(): void {
    if (!this.#over) this.#events?.drained();
  }

  /** Its last frame has left. */
  ended(): void {
    this.#parts.over(this.#callId);
  }

  #tellHalfClosed(): void {
    if (!this.#over) this.#events?.halfClosed();
  }

  #input(): Inbound {
    const { options, budget } = this.#parts;
    this.#in ??= new Inbound(options.callCreditBytes, options.requestBytesMax, budget, this);
    return this.#in;
  }

  #finish(): void {
    if (this.#over) return;
    this.#over = true;
    this.#parts.budget.held -= this.#heldBytes;
    this.#heldBytes = 0;
    if (this.deadlineBucket >= 0) this.#parts.deadlines?.remove(this);
    this.#in?.drop();
  }
}
