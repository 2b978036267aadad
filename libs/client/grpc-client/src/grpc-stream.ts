/**
 * The promise interfaces of calls. A `GrpcStream` is read with `for await`. It buffers at most
 * `HELD_MAX` messages, and flow control then pauses the server.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  Status,
  type StatusCode,
} from '@conclave/base';

/** The error of a failed gRPC call. */
export class GrpcCallError extends Error {
  override readonly name = 'GrpcCallError';

  /** `origin` indicates whether the server may have received the request. */
  constructor(
    readonly code: StatusCode,
    message: string,
    readonly origin: EndOrigin,
  ) {
    super(message);
  }
}

const HELD_MAX = 4;

interface Waiter {
  resolve(result: IteratorResult<Uint8Array, undefined>): void;
  reject(error: GrpcCallError): void;
}

export class GrpcStream implements AsyncIterable<Uint8Array> {
  readonly #call: ClientCall;
  readonly #held: Uint8Array[] = [];
  #waiter: Waiter | null = null;
  #drainWaiters: (() => void)[] = [];
  /** Undefined while the call is open, and null after it has ended with OK. */
  #error: GrpcCallError | null | undefined = undefined;

  constructor(open: (events: ClientCallEvents) => ClientCall) {
    this.#call = open({
      message: (bytes) => this.#onMessage(bytes),
      ended: (code, message, origin) => {
        this.#error =
          code === Status.OK ? null : new GrpcCallError(code, message, origin ?? 'handler');
        this.#drained();
        this.#settle();
      },
      drained: () => this.#drained(),
    });
  }

  /** Sends a message. Resolves when the next one may be sent. */
  async send(message: Uint8Array): Promise<void> {
    if (this.#error !== undefined || this.#call.send(message)) return;
    await new Promise<void>((resolve) => this.#drainWaiters.push(resolve));
  }

  /** Half-closes the stream. */
  end(): void {
    this.#call.halfClose();
  }

  /** Cancels the call. Reads then reject with CANCELLED. */
  cancel(): void {
    this.#call.cancel();
  }

  /** Returns the next message, or `done` after status OK. Rejects with a `GrpcCallError`. */
  next(): Promise<IteratorResult<Uint8Array, undefined>> {
    return new Promise((resolve, reject) => {
      this.#waiter = { resolve, reject };
      this.#settle();
    });
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array, undefined> {
    return {
      next: () => this.next(),
      return: () => {
        this.cancel();
        return Promise.resolve({ done: true, value: undefined });
      },
    };
  }

  #onMessage(bytes: Uint8Array): void {
    this.#held.push(bytes);
    if (this.#held.length >= HELD_MAX) this.#call.pauseInput();
    this.#settle();
  }

  #settle(): void {
    const waiter = this.#waiter;
    if (waiter === null) return;
    const message = this.#held.shift();
    if (message !== undefined) {
      this.#waiter = null;
      waiter.resolve({ done: false, value: message });
      if (this.#held.length === 0 && this.#error === undefined) this.#call.resumeInput();
    } else if (this.#error !== undefined) {
      this.#waiter = null;
      if (this.#error === null) waiter.resolve({ done: true, value: undefined });
      else waiter.reject(this.#error);
    }
  }

  #drained(): void {
    const waiters = this.#drainWaiters;
    this.#drainWaiters = [];
    for (const resolve of waiters) resolve();
  }
}

/** Settles the promise of a unary call with its response or a `GrpcCallError`. */
export class UnaryPromise implements ClientCallEvents {
  readonly #resolve: (response: Uint8Array) => void;
  readonly #reject: (error: GrpcCallError) => void;
  #response: Uint8Array | null = null;

  constructor(resolve: (response: Uint8Array) => void, reject: (error: GrpcCallError) => void) {
    this.#resolve = resolve;
    this.#reject = reject;
  }

  message(bytes: Uint8Array): void {
    this.#response ??= bytes;
  }

  ended(code: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    if (code !== Status.OK) this.#reject(new GrpcCallError(code, message, origin));
    else if (this.#response !== null) this.#resolve(this.#response);
    else
      this.#reject(
        new GrpcCallError(Status.INTERNAL, 'the response contains no message', 'handler'),
      );
  }

  drained(): void {}
}
