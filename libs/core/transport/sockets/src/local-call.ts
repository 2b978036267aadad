import type {
  CallHandler,
  ChunkedMessage,
  RequestHeaders,
  ServerCall,
  ServerCallEvents,
  StatusCode,
} from '@conclave/base';

type Receiver = Pick<ServerCall, 'send' | 'sendChunked' | 'end'>;

/** A streaming call to an in-process handler. For a unary call, use `callOnce`. */
export class LocalCall implements ServerCall {
  readonly headers: RequestHeaders;
  /** Set only if the receiver supports it. */
  readonly sendChunked?: (message: ChunkedMessage) => boolean;
  /** Null once the call has ended or was canceled. */
  #receiver: Receiver | null;
  #events: ServerCallEvents | null = null;

  constructor(headers: RequestHeaders, receiver: Receiver) {
    this.headers = headers;
    this.#receiver = receiver;
    const sendChunked = (message: ChunkedMessage): boolean =>
      this.#receiver?.sendChunked?.(message) ?? true;
    if (receiver.sendChunked !== undefined) this.sendChunked = sendChunked;
  }

  /** The handler's callbacks, or null unless the call is open. */
  get events(): Omit<ServerCallEvents, 'cancelled'> | null {
    return this.#events;
  }

  /** Opens the call and sends its first request. The receiver may be called before this returns. */
  start(handler: CallHandler, request: Uint8Array): void {
    const events = handler.open(this);
    if (this.#receiver === null) return;
    this.#events = events;
    events.message(request);
  }

  /** Ends the call without notifying the receiver. */
  cancel(): void {
    const events = this.#events;
    this.#receiver = this.#events = null;
    events?.cancelled();
  }

  // Called by the handler

  send(message: Uint8Array): boolean {
    return this.#receiver?.send(message) ?? true;
  }

  end(code: StatusCode, message: string): void {
    const receiver = this.#receiver;
    this.#receiver = this.#events = null;
    receiver?.end(code, message);
  }

  pauseInput(): void {}

  resumeInput(): void {}
}
