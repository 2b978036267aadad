/**
 * An in-process `Channel` to a `CallHandler`, for calling a member or a gateway without a socket.
 *
 * Events may fire before `open` returns. Either side can pause its input. Messages are then
 * buffered, and `send` returns false.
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

  /** `peer` identifies the client for permissions, logs and traces. */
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
    call.start(this.#handler);
    return call.clientCall;
  }
}

/** One direction of a call. It buffers messages while the receiver is paused. */
class Pipe {
  readonly buffered: Uint8Array[] = [];
  isPaused = false;

  /** Returns false if the sender must wait. */
  pass(message: Uint8Array, on: (message: Uint8Array) => void): boolean {
    if (!this.isPaused && this.buffered.length === 0) on(message);
    else this.buffered.push(message);
    return !this.isPaused;
  }

  /** Delivers buffered messages. Returns true if the sender may continue. */
  resume(on: (message: Uint8Array) => void): boolean {
    this.isPaused = false;
    for (
      let next = this.buffered[0];
      next !== undefined && !this.isPaused;
      next = this.buffered[0]
    ) {
      this.buffered.shift();
      on(next);
    }
    return !this.isPaused;
  }
}

/** The server side of a call. `clientCall` is the client side. */
class LocalCall implements ServerCall {
  readonly headers: RequestHeaders;
  readonly clientCall: ClientCall;
  readonly #clientEvents: ClientCallEvents;
  readonly #requests = new Pipe();
  readonly #responses = new Pipe();
  #handler: ServerCallEvents | null = null;
  #isOver = false;
  #isHalfClosed = false;
  /** The handler's final status, which is delivered after all buffered responses. */
  #end: { readonly status: StatusCode; readonly message: string } | null = null;
  #timer: ReturnType<typeof setTimeout> | null = null;

  constructor(headers: RequestHeaders, clientEvents: ClientCallEvents) {
    this.headers = headers;
    this.#clientEvents = clientEvents;
    this.clientCall = {
      send: (message) => this.#isOver || this.#requests.pass(message, this.#deliverRequest),
      halfClose: () => {
        this.#isHalfClosed = true;
        this.#deliverHalfClose();
      },
      cancel: () => this.#cancel(Status.CANCELLED, 'context canceled'),
      pauseInput: () => {
        this.#responses.isPaused = true;
      },
      resumeInput: () => this.#resumeResponses(),
    };
  }

  start(handler: CallHandler): void {
    const { timeoutMs } = this.headers;
    if (timeoutMs !== null) {
      this.#timer = setTimeout(() => {
        this.#cancel(Status.DEADLINE_EXCEEDED, 'context deadline exceeded');
      }, timerMs(timeoutMs));
    }
    this.#handler = handler.open(this);
  }

  send(message: Uint8Array): boolean {
    return (
      this.#isOver || this.#end !== null || this.#responses.pass(message, this.#deliverResponse)
    );
  }

  end(status: StatusCode, message: string): void {
    this.#end ??= { status, message };
    this.#deliverEnd();
  }

  pauseInput(): void {
    this.#requests.isPaused = true;
  }

  resumeInput(): void {
    if (!this.#requests.resume(this.#deliverRequest) || this.#isOver) return;
    if (this.#isHalfClosed) this.#deliverHalfClose();
    else this.#clientEvents.drained();
  }

  readonly #deliverRequest = (message: Uint8Array): void => {
    if (!this.#isOver) this.#handler?.message(message);
  };

  readonly #deliverResponse = (message: Uint8Array): void => {
    if (!this.#isOver) this.#clientEvents.message(message);
  };

  #deliverHalfClose(): void {
    if (!this.#isOver && this.#requests.buffered.length === 0) this.#handler?.halfClosed();
  }

  #resumeResponses(): void {
    if (!this.#responses.resume(this.#deliverResponse) || this.#isOver) return;
    if (this.#end === null) this.#handler?.drained();
    else this.#deliverEnd();
  }

  #deliverEnd(): void {
    if (this.#end === null || this.#responses.buffered.length > 0) return;
    this.#finish(this.#end.status, this.#end.message);
  }

  /** Ends the call from the client side, on cancellation or timeout. */
  #cancel(status: StatusCode, message: string): void {
    if (this.#isOver) return;
    const hasEnded = this.#end !== null;
    this.#finish(status, message);
    if (!hasEnded) this.#handler?.cancelled();
  }

  #finish(status: StatusCode, message: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#clientEvents.ended(status, message, 'handler');
  }
}
