/**
 * Calls: the transport-independent form of every request. Client endpoints convert each protocol to
 * calls, gateways forward them over links, and the `api` package handles them.
 *
 * A call has a method, metadata, request messages, response messages and a final status. Either
 * side may cancel it. Both directions have flow control: if `send` returns false, the sender must
 * wait for `drained`.
 */

import type { LongMessage } from '../long-message.js';
import type { PeerIdentity } from './tls.js';
import type { TraceSpan } from './trace.js';
import type { UnaryClientCall, UnaryHandler } from './unary-call.js';

/** gRPC status codes (google.rpc.Code). */
export const Status = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type StatusCode = (typeof Status)[keyof typeof Status];

/** Names are lowercase. A `-bin` value holds its raw bytes as a byte string. */
export type Metadata = ReadonlyMap<string, string>;

export const EMPTY_METADATA: Metadata = new Map();

/**
 * Metadata that resumes Maintenance.Snapshot, as `<id>:<offset>`. Clients may send it, so it does
 * not have the internal `conclave-` prefix.
 */
export const BACKUP_POSITION = 'backup-place';

/** Metadata that enables Conclave's API extensions (docs/guides/developers/api-extensions.md). */
export const ExtensionMetadata = {
  /** For Range, RangeStream and Watch: keys that do not match this pattern are omitted. */
  KEY_GLOB: 'key-glob',
  /** The same, for a pattern that is not ASCII. */
  KEY_GLOB_BIN: 'key-glob-bin',
  /** For Txn: if `true`, a failed transaction reports which comparisons failed. */
  FAILED_COMPARES: 'failed-compares',
} as const;

/** The HTTP request that carried a call, for tracing. */
export interface HttpOrigin {
  readonly method: string;
  /** A fixed route such as `/v3/kv/put`, never a client-supplied path. */
  readonly route: string;
}

export interface RequestHeaders {
  /** The gRPC path, such as `/etcdserverpb.KV/Put`. Empty when tracing a plain HTTP request. */
  readonly method: string;
  readonly metadata: Metadata;
  /** The time remaining when the headers were received, or null if there is no deadline. */
  readonly timeoutMs: number | null;
  /** The identity of the connection's other end. */
  readonly peer: PeerIdentity;
  /** The call's span in this process, if it is traced. */
  readonly trace?: TraceSpan;
  /** Absent for gRPC calls and calls over a link. */
  readonly http?: HttpOrigin;
}

/** The server side of a call. All methods do nothing after `end`. */
export interface ServerCall {
  readonly headers: RequestHeaders;
  /**
   * Sends a response message and takes ownership of it. If this returns false, the message was
   * queued, but the caller must wait for `drained` before sending another.
   */
  send(message: Uint8Array): boolean;
  /** Sends a batch in the format of `framed-messages.ts`, if the transport supports it. */
  sendFramed?(framed: Uint8Array, count: number): boolean;
  /** Sends a chunked message without joining it, if the transport supports it. */
  sendLong?(message: LongMessage): boolean;
  end(code: StatusCode, message: string): void;
  /** Stops the delivery of request messages, so that a handler can bound its memory. */
  pauseInput(): void;
  resumeInput(): void;
}

/** Sends a chunked message, joining it if the transport requires that. */
export function sendLong(call: ServerCall, message: LongMessage): boolean {
  return call.sendLong === undefined ? call.send(message.join()) : call.sendLong(message);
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
  /** The client disconnected or cancelled, or the deadline passed. The handler must stop. */
  cancelled(): void;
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
  unary?(head: RequestHeaders): UnaryHandler | null;
}

/** The client side of a call. */
export interface ClientCall {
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

/**
 * Why a call ended. `handler`: the server returned a status. `unsent`: the channel failed before
 * sending anything, so the server did not receive the call. `lost`: the outcome is unknown.
 */
export type EndOrigin = 'handler' | 'unsent' | 'lost';

export interface ClientCallEvents {
  message(bytes: Uint8Array): void;
  /** Receives a chunked message for forwarding. If absent, the message is joined. */
  longMessage?(message: LongMessage): void;
  /** Invoked exactly once, after all other events. `origin` defaults to `handler`. */
  ended(code: StatusCode, message: string, origin?: EndOrigin): void;
  drained(): void;
}

/** Carries calls to a server, for example over a link to a member. */
export interface Channel {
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
