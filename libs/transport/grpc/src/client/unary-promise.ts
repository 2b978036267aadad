/** Settles the promise of a unary call with its response or a `GrpcCallError`. */
import { type ClientCallEvents, type EndOrigin, Status, type StatusCode } from '@conclave/base';

import { GrpcCallError } from './grpc-call-error.js';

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
