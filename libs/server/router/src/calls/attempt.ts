/**
 * One try of a call at one member: sent whole where link and call allow it, else opened.
 *
 * Invariant: once it was left (`owner` is null), its owner hears nothing of it.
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
import type { LinkEntry } from '../members/member-table.js';

export interface AttemptOwner {
  answered(attempt: Attempt, bytes: Uint8Array | LongMessage): void;
  attemptEnded(attempt: Attempt, code: StatusCode, message: string, origin: EndOrigin): void;
}

/** What is asked of the member. */
export interface Asked {
  readonly method: string;
  readonly metadata: Metadata;
  readonly place: WriteSequence | null;
  readonly timeoutMs: number | null;
  readonly request: Uint8Array;
}

export class Attempt implements ClientCallEvents, UnaryClientCall {
  /** Null once it is no longer the current one. */
  owner: AttemptOwner | null;
  readonly entry: LinkEntry;
  /** Of this try alone, so that a trace shows each of them; null: not traced. */
  readonly span: TraceSpan | null;
  readonly method: string;
  readonly metadata: Metadata;
  readonly writeSequence: WriteSequence | null;
  readonly timeoutMs: number | null;
  readonly request: Uint8Array;
  callId = 0;
  isSent = false;
  /** Null: it was sent whole. */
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

  /** It may end before this returns. `mayBeWhole`: one message answers it. */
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
    // Unless that was enough.
    this.ended(Status.OK, '');
  }

  onError(code: StatusCode, text: string, origin: EndOrigin): void {
    this.ended(code, text, origin);
  }
}
