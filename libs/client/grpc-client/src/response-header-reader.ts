/** Assembles and decodes a server's header blocks as response headers or trailers. */
import { Status, type StatusCode } from '@conclave/base';
import {
  ErrorCode,
  type HeaderLimits,
  type HeaderOutcome,
  HeaderReader,
  huffmanScratch,
  responseContentType,
} from '@conclave/grpc';

/** A valid header block of a response. */
export interface ResponseFields {
  readonly type: 'fields';
  /** Null if the block contains no status, so trailers must follow. */
  readonly end: ResponseStatus | null;
  /** An informational (1xx) response, which other headers will follow. */
  readonly isInterim: boolean;
}
export type ResponseHeaderOutcome = HeaderOutcome<ResponseFields>;

/** Announced as SETTINGS_MAX_HEADER_LIST_SIZE. */
export const HEADER_LIST_BYTES_MAX = 64 * 1024;
/** An encoded block may be larger than its header list, but never twice as large. */
const LIMITS: HeaderLimits = Object.freeze({
  headerFieldsMax: 1000,
  headerBytesMax: HEADER_LIST_BYTES_MAX,
  headerBlockBytesMax: 2 * HEADER_LIST_BYTES_MAX,
});
/** A server may split a block into arbitrarily small frames. */
const CONTINUATIONS_MAX = 2 * HEADER_LIST_BYTES_MAX;

export class ResponseHeaderReader extends HeaderReader<ResponseFields> {
  constructor() {
    super(LIMITS, CONTINUATIONS_MAX, huffmanScratch(LIMITS.headerBlockBytesMax));
  }

  protected parse(fields: readonly string[]): ResponseFields {
    return { type: 'fields', end: readResponseStatus(fields), isInterim: isInterim(fields) };
  }

  protected toCached(outcome: ResponseHeaderOutcome): ResponseHeaderOutcome {
    return outcome;
  }
}

export interface ResponseStatus {
  readonly code: StatusCode;
  readonly message: string;
}

const STATUS_MAX = Status.UNAUTHENTICATED;

/** From gRPC's http-grpc-status-mapping.md. */
const BY_HTTP_STATUS: Readonly<Record<number, StatusCode>> = {
  400: Status.INTERNAL,
  401: Status.UNAUTHENTICATED,
  403: Status.PERMISSION_DENIED,
  404: Status.UNIMPLEMENTED,
  429: Status.UNAVAILABLE,
  502: Status.UNAVAILABLE,
  503: Status.UNAVAILABLE,
  504: Status.UNAVAILABLE,
};

/**
 * All other RST_STREAM codes map to UNAVAILABLE, because proxies use various codes to report a lost
 * server.
 */
const BY_RESET: Readonly<Record<number, StatusCode>> = {
  [ErrorCode.ENHANCE_YOUR_CALM]: Status.RESOURCE_EXHAUSTED,
  [ErrorCode.INADEQUATE_SECURITY]: Status.PERMISSION_DENIED,
};

export function statusOfReset(code: number): StatusCode {
  return BY_RESET[code] ?? Status.UNAVAILABLE;
}

/** Decodes `grpc-message`. Returns invalid input unchanged. */
function decodeStatusText(text: string): string {
  if (!text.includes('%')) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function valueOf(fields: readonly string[], name: string): string | undefined {
  for (let i = 0; i + 1 < fields.length; i += 2) if (fields[i] === name) return fields[i + 1];
  return undefined;
}

/** Reports whether the response is informational (RFC 9110 section 15.2). */
export function isInterim(fields: readonly string[]): boolean {
  return /^1\d\d$/.test(valueOf(fields, ':status') ?? '');
}

/**
 * Derives a call's status from `grpc-status` and `grpc-message`, or from the HTTP status if the
 * response is not gRPC.
 *
 * Returns the status in `fields` (alternating names and values), or null if there is none.
 */
function readResponseStatus(fields: readonly string[]): ResponseStatus | null {
  const status = valueOf(fields, 'grpc-status');
  if (status !== undefined) {
    const code = /^\d+$/.test(status) ? Number(status) : STATUS_MAX + 1;
    return {
      code: code <= STATUS_MAX ? (code as StatusCode) : Status.UNKNOWN,
      message: decodeStatusText(valueOf(fields, 'grpc-message') ?? ''),
    };
  }
  const http = Number(valueOf(fields, ':status') ?? 200);
  if (http !== 200) {
    return {
      code: BY_HTTP_STATUS[http] ?? Status.UNKNOWN,
      message: `unexpected HTTP status code received from server: ${http}`,
    };
  }
  const type = valueOf(fields, 'content-type');
  if (type === undefined || responseContentType(type) !== null) return null;
  return {
    code: Status.UNKNOWN,
    message: `the response is not gRPC: unexpected content-type ${JSON.stringify(type)}`,
  };
}
