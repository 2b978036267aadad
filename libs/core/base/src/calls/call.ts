/**
 * Calls: the transport-independent form of every request. Client endpoints convert each protocol to
 * calls, gateways forward them over links, and the `api` package handles them.
 *
 * A call has a method, metadata, request messages, response messages and a final status. Either
 * side may cancel it. Both directions have flow control: if `send` returns false, the sender must
 * wait for `drained`.
 */

import type { ChunkedMessage } from './chunked-message.js';
import type { Metadata, RequestHeaders } from './request-headers.js';
import type { EndOrigin, StatusCode } from './status.js';
import type { StreamedMessage } from './streamed-message.js';
import type {
  FragmentReceiver,
  OverloadSignals,
  UnaryClientCall,
  UnaryHandler,
} from './unary-call.js';

/** The server side of a call. All methods do nothing after `end`. */
export interface ServerCall extends OverloadSignals {
  readonly headers: RequestHeaders;
  /**
   * Sends a response message and takes ownership of it. If this returns false, the message was
   * queued, but the caller must wait for `drained` before sending another.
   */
  send(message: Uint8Array): boolean;
  /** Sends a batch in the format of `framed-messages.ts`, if the transport supports it. */
  sendFramed?(framed: Uint8Array, count: number): boolean;
  /** Sends a chunked message without joining it, if the transport supports it. */
  sendChunked?(message: ChunkedMessage): boolean;
  /**
   * True if `sendChunked` accepts an incomplete `StreamedMessage`. The handler must send nothing else
   * until it is complete, and must end the call if it fails.
   */
  readonly acceptsStreamed?: boolean;
  /**
   * Sends the only response while it is being produced, if the transport supports it. This also ends
   * the call, with OK or with the message's failure.
   */
  endWithStreamed?(message: StreamedMessage): void;
  end(code: StatusCode, message: string): void;
  /** Stops the delivery of request messages, so that a handler can bound its memory. */
  pauseInput(): void;
  resumeInput(): void;
}

/** Sends a chunked message, joining it if the transport requires that. */
export function sendChunked(call: ServerCall, message: ChunkedMessage): boolean {
  return call.sendChunked === undefined ? call.send(message.join()) : call.sendChunked(message);
}

/** A handler's callbacks. None is invoked after `cancelled`, or after the handler calls `end`. */
export interface ServerCallEvents {
  /**
   * Delivers a request message. The transport never reuses the bytes, but retaining the view
   * retains its whole buffer.
   */
  message(bytes: Uint8Array): void;
  /** The client will send no more messages. */
  halfClosed(): void;
  /** The client disconnected or cancelled, or the deadline passed (`isExpired`). The handler must stop. */
  cancelled(isExpired?: boolean): void;
  drained(): void;
}

const NO_EVENTS: ServerCallEvents = Object.freeze({
  message() {},
  halfClosed() {},
  cancelled() {},
  drained() {},
});

/** Ends a call with an error and ignores its further input. */
export function rejectCall(call: ServerCall, code: StatusCode, message: string): ServerCallEvents {
  call.end(code, message);
  return NO_EVENTS;
}

export interface CallHandler {
  /**
   * Starts a call of any method, and ends it with UNIMPLEMENTED if the method is unknown. A handler
   * that implements `unary` passes its unary methods to `collectUnary`.
   */
  open(call: ServerCall): ServerCallEvents;
  /**
   * Returns the handler for unary calls with these headers, ignoring `timeoutMs`. Returns null if
   * the method is unknown or streaming, or if `open` would reject the headers; the caller then uses
   * `open`. A traced call has its own headers, and therefore its own handler.
   */
  unary?(headers: RequestHeaders): UnaryHandler | null;
}

/** The client side of a call. */
export interface ClientCall {
  /** True while the call waits for its connection, so that `cancel` ends it without sending it. */
  readonly isHeld?: boolean;
  send(message: Uint8Array): boolean;
  halfClose(): void;
  cancel(): void;
  pauseInput(): void;
  resumeInput(): void;
}

/** A placeholder for a call that was never started. */
export const NO_CALL: ClientCall = Object.freeze({
  send: () => true,
  halfClose() {},
  cancel() {},
  pauseInput() {},
  resumeInput() {},
});

export interface ClientCallEvents extends FragmentReceiver {
  message(bytes: Uint8Array): void;
  /** Receives a chunked message for forwarding. If absent, the message is joined. */
  chunkedMessage?(message: ChunkedMessage): void;
  /** Invoked exactly once, after all other events. `origin` defaults to `handler`. */
  ended(code: StatusCode, message: string, origin?: EndOrigin): void;
  drained(): void;
}

/** Carries calls to a server, for example over a link to a member. */
export interface Channel {
  /** The server needs `CallerMetadata.ADDRESS` with every call, and not only with writes. */
  readonly needsClientAddresses?: boolean;
  /** The latest round-trip time, including the wait behind requests that are still being sent. */
  readonly sendDelayMs?: number;
  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall;
  /** Sends a unary call in one frame. If this is absent or returns false, use `open`. */
  sendUnary?(call: UnaryClientCall): boolean;
  /** Cancels a call that `sendUnary` accepted. It receives no result. */
  cancelUnary?(call: UnaryClientCall): void;
}
