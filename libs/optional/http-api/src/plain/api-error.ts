/** The errors of the plain HTTP API. Clients match on the codes, so a code and its status never change. */
import {
  SEQUENCE_BELOW_MARK,
  Status,
  type StatusCode,
  WRITE_ID_NOT_CURRENT,
  WRITE_ID_REUSED,
  jsonText,
  quoteText,
  validWriteIdMs,
} from '@conclave/base';
import { DELETE_TOO_LARGE, EtcdError, QuotaError } from '@conclave/wire';

export const ERROR_STATUS = {
  'invalid-request': 400,
  unauthenticated: 401,
  'permission-denied': 403,
  'origin-not-allowed': 403,
  'key-not-found': 404,
  'route-not-found': 404,
  'method-not-allowed': 405,
  'body-timeout': 408,
  'no-ttl': 409,
  'write-id-rejected': 409,
  'not-applied': 409,
  'lock-lost': 409,
  'page-expired': 410,
  'precondition-failed': 412,
  'too-large': 413,
  'lock-held': 423,
  'precondition-required': 428,
  'too-many-requests': 429,
  internal: 500,
  'not-supported': 501,
  unavailable: 503,
  'quota-exceeded': 507,
} as const;

export type ErrorCode = keyof typeof ERROR_STATUS;

export class ApiError extends Error {
  readonly code: ErrorCode;
  /** The indexes of a transaction's conditions that have failed. */
  readonly failed: readonly number[] | undefined;

  constructor(code: ErrorCode, message: string, failed?: readonly number[]) {
    // The stack is not used, and capturing it is a large part of a rejection.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    this.code = code;
    this.failed = failed;
  }

  /** The time for a new write ID, if this error rejects the time of one. */
  get writeIdTime(): number | undefined {
    return validWriteIdMs(Status.FAILED_PRECONDITION, this.message) ?? undefined;
  }

  get json(): string {
    const { code, message, failed, writeIdTime } = this;
    return jsonText({ code, message, failed, writeIdTime });
  }
}

const QUOTED_CHARS_MAX = 100;

/** `rule` completes the sentence "NAME must be". */
export function invalidValue(name: string, rule: string, value: string): ApiError {
  const quoted = quoteText(value.slice(0, QUOTED_CHARS_MAX));
  return new ApiError('invalid-request', `${name} must be ${rule}, got ${quoted}`);
}

/** The beginnings of the messages whose gRPC status is ambiguous. */
const CODES_BY_MESSAGE: readonly (readonly [start: string, code: ErrorCode])[] = [
  [EtcdError.USER_EMPTY, 'unauthenticated'],
  [EtcdError.BAD_TOKEN, 'unauthenticated'],
  [EtcdError.OLD_AUTH_REVISION, 'unauthenticated'],
  [EtcdError.USER_NOT_FOUND, 'unauthenticated'],
  [EtcdError.PERMISSION_DENIED, 'permission-denied'],
  [EtcdError.COMPACTED, 'page-expired'],
  [EtcdError.FUTURE_REVISION, 'page-expired'],
  [EtcdError.REQUEST_TOO_LARGE, 'too-large'],
  [DELETE_TOO_LARGE, 'too-large'],
  [EtcdError.TOO_MANY_REQUESTS, 'too-many-requests'],
  [QuotaError.RATE_LIMITED, 'too-many-requests'],
  [QuotaError.FULL, 'quota-exceeded'],
  [QuotaError.RESERVED, 'quota-exceeded'],
  [EtcdError.NO_SPACE, 'quota-exceeded'],
  [EtcdError.NOT_FOR_LEARNER, 'unavailable'],
  // The lease of a put has expired before the put was applied. A write ID stores this result.
  [EtcdError.LEASE_NOT_FOUND, 'not-applied'],
  [WRITE_ID_NOT_CURRENT, 'write-id-rejected'],
  [WRITE_ID_REUSED, 'write-id-rejected'],
  [SEQUENCE_BELOW_MARK, 'write-id-rejected'],
];

const CODES_BY_STATUS: Partial<Record<StatusCode, ErrorCode>> = {
  [Status.INVALID_ARGUMENT]: 'invalid-request',
  [Status.UNAUTHENTICATED]: 'unauthenticated',
  [Status.PERMISSION_DENIED]: 'permission-denied',
  [Status.RESOURCE_EXHAUSTED]: 'too-many-requests',
  [Status.UNIMPLEMENTED]: 'not-supported',
  [Status.CANCELLED]: 'unavailable',
  [Status.DEADLINE_EXCEEDED]: 'unavailable',
  [Status.UNAVAILABLE]: 'unavailable',
};

/** Converts the status of a failed call. The message stays as it is. */
export function callError(status: StatusCode, message: string): ApiError {
  const code = CODES_BY_MESSAGE.find(([start]) => message.startsWith(start))?.[1];
  return new ApiError(code ?? CODES_BY_STATUS[status] ?? 'internal', message);
}

export function hasMessage(error: unknown, message: string): boolean {
  return error instanceof ApiError && error.message === message;
}

export function hasCode(error: unknown, code: ErrorCode): error is ApiError {
  return error instanceof ApiError && error.code === code;
}

/** Whether a repetition of the same request may succeed. */
export function isTemporary({ code }: ApiError): boolean {
  return code === 'unavailable' || code === 'too-many-requests' || code === 'internal';
}
