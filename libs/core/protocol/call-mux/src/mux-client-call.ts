/**
 * The client side of one call. Most calls have one small message in each direction, so the inbound
 * queue is created on demand.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type DeadlineWheel,
  type EndOrigin,
  type Timer,
  type ChunkedMessage,
  type Metadata,
  ReceiveWindow,
  Status,
  type StatusCode,
  type WindowBudget,
} from '@conclave/base';
import { copyOf } from '@conclave/wire';
import type { CallScheduler } from './call-scheduler.js';
import { COPY_BYTES_MAX, InboundMessages, type InboundOwner, type LinkBudget } from './inbound.js';
import type { MessageSocket } from './message-socket.js';
import type { CallsOptions } from './options.js';
import { OutboundQueue, type OutboundEvents } from './outbound.js';

/** Calls that receive much data at once and then end. Others would hold credit that they do not use. */
const BULK_METHOD = /\/(Snapshot|RangeStream)$/;

export interface MuxClientContext {
  readonly options: CallsOptions;
  readonly scheduler: CallScheduler;
  readonly budget: LinkBudget;
  readonly windowBudget: WindowBudget | null;
  requestCreditBytes: number;
  readonly deadlines: DeadlineWheel | null;
  /** Reports that the call has finished. */
  onFinished(call: MuxClientCall): void;
}

export class MuxClientCall implements ClientCall, OutboundEvents, InboundOwner, Timer {
  readonly callId: number;
  timerBucket = -1;
  isFinished = false;
  readonly #events: ClientCallEvents;
  readonly #context: MuxClientContext;
  readonly #out: OutboundQueue;
  #in: InboundMessages | null = null;

  constructor(callId: number, events: ClientCallEvents, context: MuxClientContext) {
    this.callId = callId;
    this.#events = events;
    this.#context = context;
    this.#out = new OutboundQueue(callId, context.requestCreditBytes, this);
  }

  get isHeld(): boolean {
    return this.#out.isHeld;
  }

  /** Prevents sending until `release`. */
  hold(): void {
    this.#out.isHeld = true;
  }

  release(): void {
    this.#context.scheduler.release(this.#out);
  }

  /** Records that the request was already sent as a single frame. */
  markSent(): void {
    this.#out.isSent = true;
  }

  begin(method: string, metadata: Metadata, timeoutMs: number | null): void {
    const { callId } = this;
    const { deadlines, scheduler, windowBudget } = this.#context;
    if (timeoutMs !== null) deadlines?.add(this, timeoutMs);
    scheduler.push(this.#out, { type: 'open', callId, method, metadata, timeoutMs });
    if (!windowBudget?.learnedBytes || !BULK_METHOD.test(method)) return;
    const bytes = this.#input().advance();
    // A control frame would overtake the call, and the server would ignore it.
    if (bytes > 0) scheduler.push(this.#out, { type: 'credit', callId, bytes });
  }

  // Called by the application.

  send(message: Uint8Array): boolean {
    return this.isFinished || this.#context.scheduler.message(this.#out, message);
  }

  halfClose(): void {
    if (!this.isFinished) this.#context.scheduler.push(this.#out, { type: 'half-close' });
  }

  cancel(): void {
    if (this.isFinished) return;
    const sent = this.#out.isSent;
    this.#close();
    if (sent) this.#context.scheduler.control({ type: 'cancel', callId: this.callId });
  }

  pauseInput(): void {
    this.#input().pause();
  }

  resumeInput(): void {
    this.#in?.resume();
  }

  // Called for frames from the server.

  onResponse(message: Uint8Array, socket: MessageSocket): void {
    if (this.#in !== null) {
      this.data(message, true, socket);
      this.end(Status.OK, '', socket);
      return;
    }
    this.#events.message(message.length <= COPY_BYTES_MAX ? copyOf(message) : message);
    this.#finish(Status.OK, '', 'handler');
  }

  streamStarted(length: number): void {
    const onFragment = this.#events.streamStarted?.(length, this) ?? null;
    if (onFragment !== null) this.#input().stream(length, onFragment);
  }

  data(fragment: Uint8Array, last: boolean, socket: MessageSocket): void {
    this.#context.windowBudget?.pinged(socket.rttMs);
    const outcome = this.#input().data(fragment, last);
    if (outcome === 'ok' || this.isFinished) return;
    if (outcome !== 'too-large') return socket.destroy(`invalid response data: ${outcome}`);
    this.cancel();
    this.#events.ended(
      Status.RESOURCE_EXHAUSTED,
      'the response exceeds the maximum message size of the connection',
      'handler',
    );
  }

  end(status: StatusCode, message: string, socket: MessageSocket): void {
    const isAborted = status !== Status.OK && this.#in?.isInsideMessage === true;
    if (this.#in === null || isAborted) return this.#finish(status, message, 'handler');
    const inOrder = this.#in.finish(() => this.#finish(status, message, 'handler'));
    if (!inOrder) socket.destroy('a call ended in the middle of a message');
  }

  addCredit(bytes: number): void {
    this.#context.scheduler.addCredit(this.#out, bytes);
  }

  lost(text: string): void {
    this.#finish(Status.UNAVAILABLE, text, this.#out.isSent ? 'lost' : 'unsent');
  }

  // Called by the inbound and outbound queues and the deadline wheel.

  message(bytes: Uint8Array): void {
    this.#events.message(bytes);
  }

  chunkedMessage(message: ChunkedMessage): boolean {
    if (this.#events.chunkedMessage === undefined) return false;
    this.#events.chunkedMessage(message);
    return true;
  }

  credit(bytes: number): void {
    this.#context.scheduler.control({ type: 'credit', callId: this.callId, bytes });
  }

  drained(): void {
    if (!this.isFinished) this.#events.drained();
  }

  ended(): void {}

  timerFired(): void {
    if (this.isFinished) return;
    const origin = this.#out.isSent ? 'lost' : 'unsent';
    this.cancel();
    this.#events.ended(Status.DEADLINE_EXCEEDED, 'context deadline exceeded', origin);
  }

  #input(): InboundMessages {
    const { options, budget, windowBudget } = this.#context;
    this.#in ??= new InboundMessages(
      new ReceiveWindow(options.callCreditBytes, windowBudget),
      options.responseBytesMax,
      budget,
      this,
    );
    return this.#in;
  }

  #finish(status: StatusCode, message: string, origin: EndOrigin): void {
    if (this.isFinished) return;
    this.#close();
    this.#events.ended(status, message, origin);
  }

  #close(): void {
    const { deadlines, scheduler, onFinished } = this.#context;
    this.isFinished = true;
    if (this.timerBucket >= 0) deadlines?.remove(this);
    scheduler.drop(this.#out);
    this.#in?.drop();
    onFinished(this);
  }
}
