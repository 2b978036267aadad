import {
  type ChunkedMessage,
  type RequestHeaders,
  type ServerCall,
  type ServerCallEvents,
  type StatusCode,
  sendChunked,
  sendFramed,
} from '@conclave/base';
import type { Cancel } from '@conclave/replica';

/** A call that runs cleanup functions when either side ends it. */
export class TrackedCall implements ServerCall {
  readonly #call: ServerCall;
  readonly #cleanups: Cancel[] = [];
  #over = false;

  constructor(call: ServerCall) {
    this.#call = call;
  }

  get headers(): RequestHeaders {
    return this.#call.headers;
  }

  onEnd(cleanup: Cancel): void {
    if (this.#over) cleanup();
    else this.#cleanups.push(cleanup);
  }

  /** Wraps the handler's events to detect cancellation by the client. */
  events(stream: ServerCallEvents): ServerCallEvents {
    return {
      message: (bytes) => stream.message(bytes),
      halfClosed: () => stream.halfClosed(),
      drained: () => stream.drained(),
      cancelled: () => {
        this.#finish();
        stream.cancelled();
      },
    };
  }

  send(message: Uint8Array): boolean {
    return this.#call.send(message);
  }

  get acceptsStreamed(): boolean {
    return this.#call.acceptsStreamed === true;
  }

  sendChunked(message: ChunkedMessage): boolean {
    return sendChunked(this.#call, message);
  }

  sendFramed(framed: Uint8Array, count: number): boolean {
    return sendFramed(this.#call, framed, count);
  }

  end(code: StatusCode, message: string): void {
    this.#finish();
    this.#call.end(code, message);
  }

  pauseInput(): void {
    this.#call.pauseInput();
  }

  resumeInput(): void {
    this.#call.resumeInput();
  }

  #finish(): void {
    this.#over = true;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }
}
