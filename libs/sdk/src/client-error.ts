/** What a client rejects with: `code` to branch on, the message to read. */
import { ConclaveError, type EndOrigin, Status, type StatusCode } from '@conclave/base';

/**
 * - `unavailable`, `timeout`: no answer, or none in time; `isUnsure` tells whether a write may have been done.
 * - `closed`: this client was closed.
 * - `compacted`: the revision asked for is no longer kept; `fields.compactRevision` where it is known.
 * - `conflict`: others changed the keys again and again.
 * - `taken`: somebody else has the lock, and the call was not to wait.
 * - `invalid-value`: a value does not fit its codec or schema.
 * - `lost`: the lease, and what hangs on it, may be gone.
 * - `unauthenticated`, `permission-denied`: who asks is not known, or may not do that.
 * - the others are gRPC's, as the server said them.
 */
export type ClientErrorCode =
  | 'unavailable'
  | 'timeout'
  | 'closed'
  | 'compacted'
  | 'conflict'
  | 'taken'
  | 'invalid-value'
  | 'lost'
  | 'unauthenticated'
  | 'permission-denied'
  | 'invalid-argument'
  | 'not-found'
  | 'already-exists'
  | 'failed-precondition'
  | 'resource-exhausted'
  | 'out-of-range'
  | 'unimplemented'
  | 'cancelled'
  | 'aborted'
  | 'internal'
  | 'data-loss'
  | 'unknown';

export interface ClientErrorDetails {
  /** gRPC's, where a server or the way to it said one. */
  readonly status?: StatusCode | null;
  /** Who was asked. */
  readonly endpoint?: string | null;
  readonly cause?: unknown;
  readonly compactRevision?: number;
  readonly outcomeUnknown?: boolean;
  /** @deprecated Use `outcomeUnknown`. */
  readonly isUnsure?: boolean;
  readonly origin?: EndOrigin;
}

export class ClientError extends ConclaveError<ClientErrorCode> {
  override readonly name = 'ClientError';
  readonly status: StatusCode | null;
  readonly endpoint: string | null;
  /** With `compacted`: the oldest revision that can still be asked for, where it was told. */
  readonly compactRevision: number | null;
  /** Of a write: it may have been carried out, nobody knows. False: it certainly was not. */
  readonly outcomeUnknown: boolean;
  /** @deprecated Use `outcomeUnknown`. */
  readonly isUnsure: boolean;
  /** `handler`: a server said it, or this client; `unsent`, `lost`: nobody answered. */
  readonly origin: EndOrigin;

  constructor(code: ClientErrorCode, message: string, details: ClientErrorDetails = {}) {
    super(code, message, {}, details.cause);
    this.status = details.status ?? null;
    this.endpoint = details.endpoint ?? null;
    this.compactRevision = details.compactRevision ?? null;
    this.outcomeUnknown = details.outcomeUnknown ?? details.isUnsure ?? false;
    this.isUnsure = this.outcomeUnknown;
    this.origin = details.origin ?? 'handler';
  }
}

const CODES: Readonly<Record<StatusCode, ClientErrorCode>> = {
  [Status.OK]: 'internal',
  [Status.CANCELLED]: 'cancelled',
  [Status.UNKNOWN]: 'unknown',
  [Status.INVALID_ARGUMENT]: 'invalid-argument',
  [Status.DEADLINE_EXCEEDED]: 'timeout',
  [Status.NOT_FOUND]: 'not-found',
  [Status.ALREADY_EXISTS]: 'already-exists',
  [Status.PERMISSION_DENIED]: 'permission-denied',
  [Status.RESOURCE_EXHAUSTED]: 'resource-exhausted',
  [Status.FAILED_PRECONDITION]: 'failed-precondition',
  [Status.ABORTED]: 'aborted',
  [Status.OUT_OF_RANGE]: 'out-of-range',
  [Status.UNIMPLEMENTED]: 'unimplemented',
  [Status.INTERNAL]: 'internal',
  [Status.UNAVAILABLE]: 'unavailable',
  [Status.DATA_LOSS]: 'data-loss',
  [Status.UNAUTHENTICATED]: 'unauthenticated',
};

/** etcd has one status for all revisions that are out of range. */
const COMPACTED = 'etcdserver: mvcc: required revision has been compacted';

/** A status with its text, as an error. The text of a server is kept as it is. */
export function errorOfStatus(
  status: StatusCode,
  message: string,
  details: ClientErrorDetails = {},
): ClientError {
  const code = message === COMPACTED ? 'compacted' : (CODES[status] ?? 'unknown');
  return new ClientError(code, message, { ...details, status });
}
