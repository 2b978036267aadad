/** The promise of a unary call: one answer, or a `GrpcCallError`. */
import { type ClientCallEvents, type EndOrigin, Status, type StatusCode } from '@conclave/base';

import { GrpcCallError } from './grpc-call-error.js';

export class UnaryAnswer implements ClientCallEvents {
  readonly #resolve: (answer: Uint8Array) => void;
  readonly #reject: (error: GrpcCallError) => void;
  #answer: Uint8Array | null = null;

  constructor(resolve: (answer: Uint8Array) => void, reject: (error: GrpcCallError) => void) {
    this.#resolve = resolve;
    this.#reject = reject;
  }

  message(bytes: Uint8Array): void {
    this.#answer ??= bytes;
  }

  ended(code: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    if (code !== Status.OK) this.#reject(new GrpcCallError(code, message, origin));
    else if (this.#answer !== null) this.#resolve(this.#answer);
    else
      this.#reject(
        new GrpcCallError(Status.INTERNAL, 'the response contains no message', 'handler'),
      );
  }

  drained(): void {}
}
