/**
 * One attempt to send a call to one member. It uses a unary frame if the call and the link allow
 * that, and opens a stream otherwise.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  type LongMessage,
  type Metadata,
  Status,
  type StatusCode,
  type TraceSpan,
  type UnaryClientCall,
  type WriteSequence,
  withPlace,
} from '@conclave/base';
import type { LinkEntry } from '../members/member-link.js';

export interface AttemptOwner {
  answered(attempt: Attempt, bytes: Uint8Array | LongMessage): void;
  attemptEnded(attempt: Attempt, code: StatusCode, message: string, origin: EndOrigin): void;
}

export interface Asked {
  readonly method: string;
  readonly metadata: Metadata;
  readonly place: WriteSequence | null;
  readonly timeoutMs: number | null;
  readonly request: Uint8Array;
}

export class Attempt implements ClientCallEvents, UnaryClientCall {
  /** Null once the attempt is abandoned. Later events are then dropped. */
  owner: AttemptOwner | null;
  readonly entry: LinkEntry;
  /** The span of this attempt, or null if the call is not traced. */
  readonly span: TraceSpan | null;
  readonly method: string;
  readonly metadata: Metadata;
  readonly writeSequence: WriteSequence | null;
  readonly timeoutMs: number | null;
  readonly request: Uint8Array;
  callId = 0;
  isSent = false;
  /** Null if the request was sent as a unary frame. */
  #down: ClientCall | null = null;

  constructor(owner: AttemptOwner, entry: LinkEntry, span: TraceSpan | null, asked: Asked) {
    this.owner = owner;
    this.entry = entry;
    this.span = span;
    this.method = asked.method;
    this.metadata = asked.metadata;
    this.writeSequence = asked.place;
    this.timeoutMs = asked.timeoutMs;
    this.request = asked.request;
  }

  /** Sends the request. The attempt may end before this method returns. */
  begin(mayBeWhole: boolean): void {
    const { channel } = this.entry;
    if (mayBeWhole && channel.sendUnary?.(this) === true) return;
    const metadata = withPlace(this.metadata, this.writeSequence);
    const down = channel.open(this.method, metadata, this.timeoutMs, this);
    this.#down = down;
    // A closed channel ends the attempt before `open` returns.
    if (this.owner === null) return;
    down.send(this.request);
    if (this.owner !== null) down.halfClose();
  }

  cancel(): void {
    if (this.#down === null) this.entry.channel.cancelUnary?.(this);
    else this.#down.cancel();
  }

  pauseInput(): void {
    this.#down?.pauseInput();
  }

  resumeInput(): void {
    this.#down?.resumeInput();
  }

  message(bytes: Uint8Array): void {
    this.owner?.answered(this, bytes);
  }

  longMessage(message: LongMessage): void {
    this.owner?.answered(this, message);
  }

  ended(code: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    this.owner?.attemptEnded(this, code, message, origin);
  }

  drained(): void {}

  onResponse(message: Uint8Array | LongMessage): void {
    this.owner?.answered(this, message);
    // Has no effect if the response has already finished the call.
    this.ended(Status.OK, '');
  }

  onError(code: StatusCode, text: string, origin: EndOrigin): void {
    this.ended(code, text, origin);
  }
}
