/** A streaming call that waits for admission. Buffers its input until its handler starts. */
import type { ServerCall, ServerCallEvents } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import type { CallFailure } from '@conclave/replica';

export class HeldStream implements ServerCallEvents {
  readonly #call: ServerCall;
  readonly #cancelAdmission: Cancel;
  /** Stays short, because input is paused at the first message. */
  #messages: Uint8Array[] = [];
  #isHalfClosed = false;
  #isEnded = false;
  #handler: ServerCallEvents | null = null;

  constructor(
    call: ServerCall,
    admit: (done: (failure: CallFailure | null) => void) => Cancel,
    start: () => ServerCallEvents,
  ) {
    this.#call = call;
    this.#cancelAdmission = admit((failure) => {
      if (failure === null) return this.#release(start());
      this.#isEnded = true;
      call.end(failure.code, failure.message);
    });
  }

  message(bytes: Uint8Array): void {
    if (this.#handler !== null) return this.#handler.message(bytes);
    if (this.#isEnded) return;
    if (this.#messages.length === 0) this.#call.pauseInput();
    this.#messages.push(bytes);
  }

  halfClosed(): void {
    if (this.#handler !== null) this.#handler.halfClosed();
    else this.#isHalfClosed = true;
  }

  cancelled(): void {
    if (this.#handler !== null) return this.#handler.cancelled();
    this.#isEnded = true;
    this.#cancelAdmission();
  }

  drained(): void {
    this.#handler?.drained();
  }

  #release(handler: ServerCallEvents): void {
    // Resuming may deliver more input synchronously. It is buffered too, to preserve the order.
    if (this.#messages.length > 0) this.#call.resumeInput();
    this.#handler = handler;
    if (this.#isEnded) return handler.cancelled();
    const messages = this.#messages;
    this.#messages = [];
    for (const message of messages) handler.message(message);
    if (this.#isHalfClosed) handler.halfClosed();
  }
}
