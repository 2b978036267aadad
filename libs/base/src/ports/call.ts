/**
 * The one crossing: a Call. Whatever a client asks, over whatever protocol, becomes a Call; the `api`
 * room answers Calls and knows no transport. Gateways carry the same Calls over a link.
 *
 * A Call has a method, metadata, request messages in, response messages out, and ends with a status.
 * Either side may cancel. Each direction has byte credit: a `send` that answers false asks the
 * sender to wait for `drained`.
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

/** Lower-case names; a `-bin` value holds its raw bytes as a byte string. */
export type Metadata = ReadonlyMap<string, string>;

export const EMPTY_METADATA: Metadata = new Map();

/**
 * Metadata of Maintenance.Snapshot: `<id>:<offset>`, a backup that was half received, and how far. A client
 * may send it, so it is not one of the names between gateway and member (`conclave-*`).
 */
export const BACKUP_POSITION = 'backup-place';

/** Metadata by which a client asks for what etcd does not have (docs/guides/developers/api-extensions.md). */
export const ExtensionMetadata = {
  /** Range, RangeStream and Watch: a pattern; other keys are as if they were not there. */
  KEY_GLOB: 'key-glob',
  /** The same for a pattern that is not ASCII. */
  KEY_GLOB_BIN: 'key-glob-bin',
  /** Txn, `true`: an answer that did not succeed tells which compares did not hold. */
  FAILED_COMPARES: 'failed-compares',
} as const;

/** The HTTP request that a Call came by, for its span. */
export interface HttpOrigin {
  readonly method: string;
  /** Of all requests of that kind, e.g. `/v3/kv/put`; never a path that a client made up. */
  readonly route: string;
}

export interface RequestHeaders {
  /** Full gRPC path, e.g. `/etcdserverpb.KV/Put`; '' for a request that is no Call, in a trace. */
  readonly method: string;
  readonly metadata: Metadata;
  /** Milliseconds left when the head was received; null when the client set no deadline. */
  readonly timeoutMs: number | null;
  /** Who asks, as far as the connection tells; logs and traces show the address. */
  readonly peer: PeerIdentity;
  /** The span of this Call on this process; absent: the request is not traced. */
  readonly trace?: TraceSpan;
  /** Absent: it came by gRPC, or over a link. */
  readonly http?: HttpOrigin;
}

/** The answering side's view of a Call: what a handler may do. All methods are no-ops after `end`. */
export interface ServerCall {
  readonly headers: RequestHeaders;
  /**
   * Sends one response message. Ownership of `message` passes to the call: never changed afterwards.
   * False: over credit; the message is queued all the same, wait for `drained` before the next one.
   */
  send(message: Uint8Array): boolean;
  /** The same for many, as `framed-messages.ts` has them. Absent: they are sent one by one. */
  sendFramed?(framed: Uint8Array, count: number): boolean;
  /** The same with a message in pieces. Absent: only whole ones can be sent. */
  sendLong?(message: LongMessage): boolean;
  end(code: StatusCode, message: string): void;
  /** Stops and restarts request messages, for handlers that must bound what they hold. */
  pauseInput(): void;
  resumeInput(): void;
}

/** Sends it in pieces where the call can. */
export function sendLong(call: ServerCall, message: LongMessage): boolean {
  return call.sendLong === undefined ? call.send(message.join()) : call.sendLong(message);
}

/** What a handler is told. Nothing arrives after `cancelled`, nor after the handler called `end`. */
export interface ServerCallEvents {
  /** One request message; borrowed until return only if the handler copies what it keeps: the
   *  bytes are never reused by the transport, so keeping a view is safe but pins its buffer. */
  message(bytes: Uint8Array): void;
  /** The client will send no more messages. */
  halfClosed(): void;
  /** The client went away, cancelled, or its deadline passed: stop work, send nothing. */
  cancelled(): void;
  drained(): void;
}

const NO_EVENTS: ServerCallEvents = Object.freeze({
  message() {},
  halfClosed() {},
  cancelled() {},
  drained() {},
});

/** Answers a call that nobody takes; of what its client says further nothing is heard. */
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
   * `open`. A traced call has headers, and
   * therefore a handler, of its own.
   */
  unary?(head: RequestHeaders): UnaryHandler | null;
}

/** The asking side's view of a Call. */
export interface ClientCall {
  send(message: Uint8Array): boolean;
  halfClose(): void;
  cancel(): void;
  pauseInput(): void;
  resumeInput(): void;
}

/** Of a call that never began. */
export const NO_CALL: ClientCall = Object.freeze({
  send: () => true,
  halfClose() {},
  cancel() {},
  pauseInput() {},
  resumeInput() {},
});

/**
 * Why a call ended. `handler`: the answering side said so. `unsent`: the channel was lost before a
 * byte of the call left, so it was certainly not received. `lost`: nobody knows.
 */
export type EndOrigin = 'handler' | 'unsent' | 'lost';

export interface ClientCallEvents {
  message(bytes: Uint8Array): void;
  /** The same with one that came in pieces, for who sends it on. Absent: it is put together. */
  longMessage?(message: LongMessage): void;
  /** Exactly once, and last. `origin` left out means `handler`. */
  ended(code: StatusCode, message: string, origin?: EndOrigin): void;
  drained(): void;
}

/** Something Calls can be sent over: a link to a member, or the embedded `api`. */
export interface Channel {
  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall;
  /** Sends a whole Call. Absent or false: it cannot go that way now, and is to be opened. */
  sendUnary?(call: UnaryClientCall): boolean;
  /** Gives up a Call that `ask` took: it is told nothing more. */
  cancelUnary?(call: UnaryClientCall): void;
}
