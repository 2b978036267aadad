/**
 * Passes a unary request that arrives as an opened call to its `UnaryHandler`. This happens if the
 * request spans several frames, is compressed, or comes from a protocol with no unary form.
 */
import { ChunkedMessage } from './chunked-message.js';
import { type ServerCall, type ServerCallEvents, sendChunked } from './call.js';
import { Status, type StatusCode } from './status.js';
import { StreamedMessage } from './streamed-message.js';
import type { UnaryHandler, UnaryResponder, UnaryServerCall } from './unary-call.js';

/**
 * Waits for the request message of `call` and passes it to `handler`. As in etcd, further messages
 * are ignored, and a missing message ends the call with UNKNOWN "EOF".
 *
 * If the call ends before its message arrives, `handler` never sees it and `onIncomplete` runs.
 */
export function collectUnary(
  handler: UnaryHandler,
  call: ServerCall,
  onIncomplete: ((reason: 'eof' | 'cancelled' | 'expired') => void) | null = null,
): ServerCallEvents {
  return new UnaryAdapter(handler, call, onIncomplete);
}

class UnaryAdapter implements ServerCallEvents, UnaryResponder {
  readonly #handler: UnaryHandler;
  readonly #call: ServerCall;
  readonly #onIncomplete: ((reason: 'eof' | 'cancelled' | 'expired') => void) | null;
  #state: 'waiting' | 'started' | 'finished' = 'waiting';
  /** The handler's call, or its response while that is being collected. */
  #started: { cancel(isExpired?: boolean): void } | null = null;

  constructor(
    handler: UnaryHandler,
    call: ServerCall,
    onIncomplete: ((reason: 'eof' | 'cancelled' | 'expired') => void) | null,
  ) {
    this.#handler = handler;
    this.#call = call;
    this.#onIncomplete = onIncomplete;
  }

  message(bytes: Uint8Array): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'started';
    const started = this.#handler.handle(this, 1, bytes, this.#call.headers.timeoutMs, null);
    this.#started ??= started;
    this.#handler.flush();
  }

  halfClosed(): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'finished';
    this.#onIncomplete?.('eof');
    this.#call.end(Status.UNKNOWN, 'EOF');
  }

  cancelled(isExpired?: boolean): void {
    const state = this.#state;
    this.#state = 'finished';
    if (state === 'waiting') this.#onIncomplete?.(isExpired ? 'expired' : 'cancelled');
    else if (state === 'started') this.#started?.cancel(isExpired);
  }

  /** The single response is sent regardless of flow-control credit. */
  drained(): void {}

  onResponse(call: UnaryServerCall, message: Uint8Array | ChunkedMessage): void {
    if (message instanceof StreamedMessage) return this.#onStreamed(call, message);
    this.#state = 'finished';
    if (message instanceof ChunkedMessage) sendChunked(this.#call, message);
    else this.#call.send(message);
    this.#call.end(Status.OK, '');
  }

  #onStreamed(call: UnaryServerCall, message: StreamedMessage): void {
    if (this.#call.endWithStreamed !== undefined) {
      this.#state = 'finished';
      return this.#call.endWithStreamed(message);
    }
    this.#started = message;
    message.collect(
      (bytes) => this.onResponse(call, bytes),
      (code, text) => this.onError(call, code, text),
    );
  }

  onHighPriority(): void {
    this.#call.onHighPriority?.();
  }

  onShareExceeded(): void {
    this.#call.onShareExceeded?.();
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    this.#state = 'finished';
    this.#call.end(code, text);
  }
}
