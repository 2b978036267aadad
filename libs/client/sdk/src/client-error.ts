import { ConclaveError, type EndOrigin, Status, type StatusCode } from '@conclave/base';
import { EtcdError, QuotaError } from '@conclave/wire';

/**
 * The values of `ClientError.code`.
 *
 * - `unavailable`: no endpoint could serve the request. For a write, check `outcomeUnknown`.
 * - `timeout`: the time limit expired. For a write, check `outcomeUnknown`.
 * - `closed`: the client has been closed.
 * - `compacted`: the requested revision has been compacted.
 * - `conflict`: `transact()` or `update()` gave up because other clients kept modifying the same keys.
 * - `taken`: the lock is held by another client, and `wait` was false.
 * - `invalid-value`: a codec or schema rejected a value.
 * - `lost`: a lease, lock or leadership has been lost, or may have been.
 * - `unauthenticated`: the credentials or the token were rejected.
 * - `permission-denied`: the user lacks the required permission.
 * - `quota-exceeded`: the write would exceed the byte or key limit of a prefix, and was not applied.
 * - `rate-limited`: the write rate limit of a prefix was exceeded, and the write was not applied.
 *
 * The other codes correspond to the gRPC status codes of the same name.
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
  | 'quota-exceeded'
  | 'rate-limited'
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
  readonly status?: StatusCode | null;
  readonly endpoint?: string | null;
  readonly cause?: unknown;
  readonly compactRevision?: number;
  readonly outcomeUnknown?: boolean;
  readonly origin?: EndOrigin;
}

/**
 * The error that client calls reject with. Branch on `code`, because messages may change. A call that
 * is cancelled by an `AbortSignal` rejects with the signal's reason instead.
 */
export class ClientError extends ConclaveError<ClientErrorCode> {
  override readonly name = 'ClientError';
  /** The gRPC status code, or null if the error did not come from an RPC. */
  readonly status: StatusCode | null;
  /** The endpoint that was tried last, if any. */
  readonly endpoint: string | null;
  /** For a watch that failed with `compacted`, the oldest revision that is still available. */
  readonly compactRevision: number | null;
  /**
   * True if a write may have been applied despite this error, for example because the connection broke
   * before the response arrived. Read the key to find out before repeating a write that is not
   * idempotent.
   */
  readonly outcomeUnknown: boolean;
  /**
   * Where the failure arose: `unsent` if the request never left the client, `lost` if it was sent but
   * no response arrived, and `handler` if a server or the client itself reported the error.
   */
  readonly origin: EndOrigin;

  constructor(code: ClientErrorCode, message: string, details: ClientErrorDetails = {}) {
    super(code, message, {}, details.cause);
    this.status = details.status ?? null;
    this.endpoint = details.endpoint ?? null;
    this.compactRevision = details.compactRevision ?? null;
    this.outcomeUnknown = details.outcomeUnknown ?? false;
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

const UNAVAILABLE_ERRORS =
  /^etcdserver: (request timed out|no leader|leader changed|server stopped)/;

/** etcd's gRPC proxy returns every error as UNKNOWN. Restores the status that causes a retry. */
export function originalStatus(status: StatusCode, message: string): StatusCode {
  return status === Status.UNKNOWN && UNAVAILABLE_ERRORS.test(message)
    ? Status.UNAVAILABLE
    : status;
}

/** Some errors share their status with others, so only the text identifies them. */
function codeOf(status: StatusCode, message: string): ClientErrorCode {
  if (message === EtcdError.COMPACTED) return 'compacted';
  if (message.startsWith(QuotaError.FULL)) return 'quota-exceeded';
  if (message.startsWith(QuotaError.RATE_LIMITED)) return 'rate-limited';
  return CODES[status] ?? 'unknown';
}

/** Converts a gRPC status to an error. The server's message is not changed. */
export function errorFromStatus(
  status: StatusCode,
  message: string,
  details: ClientErrorDetails = {},
): ClientError {
  return new ClientError(codeOf(status, message), message, { ...details, status });
}

export function closedError(): ClientError {
  return new ClientError('closed', 'the client is closed');
}
