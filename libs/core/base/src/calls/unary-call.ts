/**
 * Unary calls: one request message, followed by one response message or an error status.
 *
 * `UnaryHandler` is the only interface that implements them. A transport that receives a complete
 * request at once calls it directly. A request that arrives as an opened call reaches the same
 * handler through `collectUnary`.
 */
import type { ChunkedMessage } from './chunked-message.js';
import type { EndOrigin, StatusCode } from './status.js';
import type { Metadata } from './request-headers.js';

/**
 * The position of a write in its session: the binary form of the per-call `SessionMetadata`. In a call
 * without a session, only `address` has a meaning.
 */
export interface WriteSequence {
  /** Starts at 1. */
  readonly sequence: number;
  /** The lowest sequence number that still awaits a response, in [1, sequence]. */
  readonly lowest: number;
  /** The client's address (`CallerMetadata.ADDRESS`), or empty if unknown. */
  readonly address: string;
}

/**
 * Handles the unary calls that share one set of request headers. Transports reuse a handler for
 * many calls, but it may also serve only one, so it must be cheap to create.
 */
export interface UnaryHandler {
  /**
   * Starts a call. The responder may be invoked before this method returns.
   *
   * `message` may be a view of a much larger buffer: copy it to retain it for long. `timeoutMs`
   * replaces the timeout in the headers. If `writeSequence` is null, the metadata may contain it.
   */
  handle(
    responder: UnaryResponder,
    callId: number,
    message: Uint8Array,
    timeoutMs: number | null,
    writeSequence: WriteSequence | null,
  ): UnaryServerCall;
  /** Ends a batch of calls. Must be called in the same event-loop iteration as `handle`. */
  flush(): void;
}

/** A unary call in progress, as returned by its handler. */
export interface UnaryServerCall {
  /** The ID that was passed to `handle`. */
  readonly callId: number;
  /** The size of the request, which stays in memory until the call finishes. */
  readonly requestBytes: number;
  /** True once the call has a result or was cancelled. */
  readonly isFinished: boolean;
  /** Stops the work without a response, because the client left or the deadline passed (`isExpired`). */
  cancel(isExpired?: boolean): void;
}

/** Receives exactly one result for each call that is not cancelled. */
export interface UnaryResponder extends OverloadSignals {
  /** Takes ownership of `message`. A large response to a read may be a `StreamedMessage`. */
  onResponse(call: UnaryServerCall, message: Uint8Array | ChunkedMessage): void;
  onError(call: UnaryServerCall, code: StatusCode, text: string): void;
}

/** Controls the fragments of one response. */
export interface FragmentFlow {
  /** Withholds credit. Fragments for which the sender has credit already still arrive. */
  pauseInput(): void;
  resumeInput(): void;
}

/** Lets a client receive a streamed response in fragments, instead of as one message. */
export interface FragmentReceiver {
  /**
   * A response of `length` bytes follows. Returns the function that receives its fragments, or null
   * to receive the whole message as usual. A fragment is a view of a larger buffer.
   */
  streamStarted?(length: number, flow: FragmentFlow): ((fragment: Uint8Array) => void) | null;
}

/** The client side of a unary call on a `Channel`. Receives exactly one result. */
export interface UnaryClientCall extends FragmentReceiver {
  readonly method: string;
  /** Sent once per link. Calls that share the same object are the cheapest to match. */
  readonly metadata: Metadata;
  readonly writeSequence: WriteSequence | null;
  readonly timeoutMs: number | null;
  readonly request: Uint8Array;
  /** Set by the channel; 0 until it has assigned an ID. */
  callId: number;
  /** Set by the channel when the request has been written. */
  isSent: boolean;
  onResponse(message: Uint8Array | ChunkedMessage): void;
  onError(code: StatusCode, text: string, origin: EndOrigin): void;
}

/** What the overload control reports to the transport of a call. */
export interface OverloadSignals {
  /** The client sends writes of high priority, so its connection must not be suspended. */
  onHighPriority?(): void;
  /** The client sends more than an overloaded server can serve for it. */
  onShareExceeded?(): void;
}
