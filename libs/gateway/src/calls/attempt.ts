/**
 * One attempt to send a call to one member. It uses a unary frame if the call and the link allow
 * that, and opens a stream otherwise.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  type ChunkedMessage,
  type FragmentFlow,
  type Metadata,
  Status,
  type StatusCode,
  type TraceSpan,
  type UnaryClientCall,
  type WriteSequence,
  withWriteSequence,
} from '@conclave/base';
import type { LinkEntry } from '../members/member-link.js';

export interface AttemptOwner {
  responded(attempt: Attempt, bytes: Uint8Array | ChunkedMessage): void;
  attemptEnded(attempt: Attempt, code: StatusCode, message: string, origin: EndOrigin): void;
  /** See `FragmentReceiver`. */
  streamStarted?(
    attempt: Attempt,
    length: number,
    flow: FragmentFlow,
  ): (fragment: Uint8Array) => void;
}

export interface AttemptRequest {
  readonly method: string;
  readonly metadata: Metadata;
  readonly writeSequence: WriteSequence | null;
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
  #stream: ClientCall | null = null;

  constructor(
    owner: AttemptOwner,
    entry: LinkEntry,
    span: TraceSpan | null,
    fields: AttemptRequest,
  ) {
    this.owner = owner;
    this.entry = entry;
    this.span = span;
    this.method = fields.method;
    this.metadata = fields.metadata;
    this.writeSequence = fields.writeSequence;
    this.timeoutMs = fields.timeoutMs;
    this.request = fields.request;
  }

  /** Sends the request. The attempt may end before this method returns. */
  begin(isUnary: boolean): void {
    const { channel } = this.entry;
    if (isUnary && channel.sendUnary?.(this) === true) return;
    const metadata = withWriteSequence(this.metadata, this.writeSequence);
    const stream = channel.open(this.method, metadata, this.timeoutMs, this);
    this.#stream = stream;
    // A closed channel ends the attempt before `open` returns.
    if (this.owner === null) return;
    stream.send(this.request);
    if (this.owner !== null) stream.halfClose();
  }

  cancel(): void {
    if (this.#stream === null) this.entry.channel.cancelUnary?.(this);
    else this.#stream.cancel();
  }

  pauseInput(): void {
    this.#stream?.pauseInput();
  }

  resumeInput(): void {
    this.#stream?.resumeInput();
  }

  message(bytes: Uint8Array): void {
    this.owner?.responded(this, bytes);
  }

  streamStarted(length: number, flow: FragmentFlow): ((fragment: Uint8Array) => void) | null {
    return this.owner?.streamStarted?.(this, length, flow) ?? null;
  }

  chunkedMessage(message: ChunkedMessage): void {
    this.owner?.responded(this, message);
  }

  ended(code: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    this.owner?.attemptEnded(this, code, message, origin);
  }

  drained(): void {}

  onResponse(message: Uint8Array | ChunkedMessage): void {
    this.owner?.responded(this, message);
    // Has no effect if the response has already finished the call.
    this.ended(Status.OK, '');
  }

  onError(code: StatusCode, text: string, origin: EndOrigin): void {
    this.ended(code, text, origin);
  }
}
