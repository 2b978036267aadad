/** The parts that all handlers of streaming calls share: decoding requests and ending the call. */
import { type ServerCall, type ServerCallEvents, Status, type StatusCode } from '@conclave/base';
import { type Codec, DecodeError } from '@conclave/wire';
import type { Cancel } from '@conclave/replica';
import type { ApiContext } from '../context.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';

export abstract class StreamingCall implements ServerCallEvents {
  protected readonly api: ApiContext;
  protected readonly call: ServerCall;
  protected isEnded = false;
  readonly #cleanups: Cancel[] = [];

  constructor(api: ApiContext, call: ServerCall) {
    this.api = api;
    this.call = call;
  }

  abstract message(bytes: Uint8Array): void;
  abstract halfClosed(): void;
  abstract drained(): void;
  /** Stops the work in progress. Runs once, when either side ends the call. */
  protected abstract release(code: StatusCode): void;

  /** Runs `cleanup` when either side ends the call, or at once if it has ended. */
  onEnd(cleanup: Cancel): void {
    if (this.isEnded) cleanup();
    else this.#cleanups.push(cleanup);
  }

  cancelled(): void {
    this.#finish(Status.CANCELLED);
  }

  fail(code: ApiErrorCode): void {
    const failure = failureOf(code);
    this.end(failure.code, failure.message);
  }

  protected end(code: StatusCode, message: string): void {
    if (this.#finish(code)) this.call.end(code, message);
  }

  /** Returns false if the call had already ended. */
  #finish(code: StatusCode): boolean {
    if (this.isEnded) return false;
    this.isEnded = true;
    this.release(code);
    for (const cleanup of this.#cleanups) cleanup();
    return true;
  }

  /** Returns null if the call has ended. A malformed request ends it with grpc-go's error text. */
  protected decode<Request>(
    codec: Codec<Request>,
    bytes: Uint8Array,
    errorText = 'failed to unmarshal the received message',
  ): Request | null {
    if (this.isEnded) return null;
    try {
      return codec.decode(bytes);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.end(Status.INTERNAL, `grpc: ${errorText}: ${error.message}`);
      return null;
    }
  }
}

/** A call with one request and a stream of responses. */
export abstract class ServerStreamingCall<Request> extends StreamingCall {
  protected abstract readonly codec: Codec<Request>;
  #hasRequest = false;

  protected abstract start(request: Request): void;

  message(bytes: Uint8Array): void {
    if (this.#hasRequest) return;
    this.#hasRequest = true;
    const request = this.decode(this.codec, bytes, 'error unmarshalling request');
    if (request !== null) this.start(request);
  }

  halfClosed(): void {
    if (!this.#hasRequest) this.end(Status.INTERNAL, 'unexpected EOF');
  }
}
