/**
 * A `Channel` to a `CallHandler` of this process: asking a member or a gateway without a socket.
 *
 * Events may come before `open` has returned. Each side may stop the other; what comes then is held, and
 * `send` says so.
 */
import {
  type CallHandler,
  type RequestHeaders,
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  timerMs,
} from '@conclave/base';

export class HandlerChannel implements Channel {
  readonly #handler: CallHandler;
  readonly #peer: RequestHeaders['peer'];

  /** `peer`: who asks, for rights, logs and traces. */
  constructor(handler: CallHandler, peer: RequestHeaders['peer']) {
    this.#handler = handler;
    this.#peer = peer;
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    const call = new LocalCall({ method, metadata, timeoutMs, peer: this.#peer }, events);
    call.begin(this.#handler);
    return call.asking;
  }
}

/** Messages of one direction, held back while their reader wants none. */
class Pipe {
  readonly held: Uint8Array[] = [];
  isPaused = false;

  /** False: wait. */
  pass(message: Uint8Array, on: (message: Uint8Array) => void): boolean {
    if (!this.isPaused && this.held.length === 0) on(message);
    else this.held.push(message);
    return !this.isPaused;
  }

  /** True: the sender may go on. */
  resume(on: (message: Uint8Array) => void): boolean {
    this.isPaused = false;
    for (let next = this.held[0]; next !== undefined && !this.isPaused; next = this.held[0]) {
      this.held.shift();
      on(next);
    }
    return !this.isPaused;
  }
}

/** The handler's side; `asking` is the other one's. */
class LocalCall implements ServerCall {
  readonly headers: RequestHeaders;
  readonly asking: ClientCall;
  readonly #asker: ClientCallEvents;
  readonly #requests = new Pipe();
  readonly #answers = new Pipe();
  #handler: ServerCallEvents | null = null;
  #isOver = false;
  #isHalfClosed = false;
  /** The handler's end, while answers before it are held back. */
  #end: { readonly status: StatusCode; readonly message: string } | null = null;
  #timer: ReturnType<typeof setTimeout> | null = null;

  constructor(head: RequestHeaders, asker: ClientCallEvents) {
    this.headers = head;
    this.#asker = asker;
    this.asking = {
      send: (message) => this.#isOver || this.#requests.pass(message, this.#request),
      halfClose: () => {
        this.#isHalfClosed = true;
        this.#tellHalfClose();
      },
      cancel: () => this.#leave(Status.CANCELLED, 'context canceled'),
      pauseInput: () => {
        this.#answers.isPaused = true;
      },
      resumeInput: () => this.#resumeAnswers(),
    };
  }

  begin(handler: CallHandler): void {
    const { timeoutMs } = this.headers;
    if (timeoutMs !== null) {
      this.#timer = setTimeout(() => {
        this.#leave(Status.DEADLINE_EXCEEDED, 'context deadline exceeded');
      }, timerMs(timeoutMs));
    }
    this.#handler = handler.open(this);
  }

  send(message: Uint8Array): boolean {
    return this.#isOver || this.#end !== null || this.#answers.pass(message, this.#answer);
  }

  end(status: StatusCode, message: string): void {
    this.#end ??= { status, message };
    this.#tellEnd();
  }

  pauseInput(): void {
    this.#requests.isPaused = true;
  }

  resumeInput(): void {
    if (!this.#requests.resume(this.#request) || this.#isOver) return;
    if (this.#isHalfClosed) this.#tellHalfClose();
    else this.#asker.drained();
  }

  readonly #request = (message: Uint8Array): void => {
    if (!this.#isOver) this.#handler?.message(message);
  };

  readonly #answer = (message: Uint8Array): void => {
    if (!this.#isOver) this.#asker.message(message);
  };

  #tellHalfClose(): void {
    if (!this.#isOver && this.#requests.held.length === 0) this.#handler?.halfClosed();
  }

  #resumeAnswers(): void {
    if (!this.#answers.resume(this.#answer) || this.#isOver) return;
    if (this.#end === null) this.#handler?.drained();
    else this.#tellEnd();
  }

  #tellEnd(): void {
    if (this.#end === null || this.#answers.held.length > 0) return;
    this.#finish(this.#end.status, this.#end.message);
  }

  /** The asker gives up. */
  #leave(status: StatusCode, message: string): void {
    if (this.#isOver) return;
    const hasEnded = this.#end !== null;
    this.#finish(status, message);
    if (!hasEnded) this.#handler?.cancelled();
  }

  #finish(status: StatusCode, message: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#asker.ended(status, message, 'handler');
  }
}
