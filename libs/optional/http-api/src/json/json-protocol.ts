/**
 * How the JSON gateway maps calls to HTTP: statuses and error bodies as in etcd 3.5 and earlier,
 * request headers, and limits.
 */
import { STATUS_CODES } from 'node:http';
import {
  EMPTY_METADATA,
  type Metadata,
  Status,
  type StatusCode,
  TraceMetadata,
  encodeUtf8,
  quoteText,
} from '@conclave/base';
import { type GrpcLimits, parseTimeout } from '@conclave/grpc';
import { JsonError, readBase64 } from './json-values.js';
import type { ResponseSink } from '../http-output.js';

/** FAILED_PRECONDITION is 400 in every release of etcd. */
const HTTP_STATUS: Readonly<Record<StatusCode, number>> = Object.freeze({
  [Status.OK]: 200,
  [Status.CANCELLED]: 408,
  [Status.UNKNOWN]: 500,
  [Status.INVALID_ARGUMENT]: 400,
  [Status.DEADLINE_EXCEEDED]: 504,
  [Status.NOT_FOUND]: 404,
  [Status.ALREADY_EXISTS]: 409,
  [Status.PERMISSION_DENIED]: 403,
  [Status.RESOURCE_EXHAUSTED]: 429,
  [Status.FAILED_PRECONDITION]: 400,
  [Status.ABORTED]: 409,
  [Status.OUT_OF_RANGE]: 400,
  [Status.UNIMPLEMENTED]: 501,
  [Status.INTERNAL]: 500,
  [Status.UNAVAILABLE]: 503,
  [Status.DATA_LOSS]: 500,
  [Status.UNAUTHENTICATED]: 401,
});

export function httpStatusOf(code: StatusCode): number {
  return HTTP_STATUS[code];
}

/** The body of a failed request. */
export function errorBody(code: StatusCode, message: string): string {
  const text = quoteText(message);
  return `{"error":${text},"message":${text},"code":${code}}`;
}

/** The last line of a stream that failed. */
export function errorLine(code: StatusCode, message: string): string {
  const status = httpStatusOf(code);
  const phrase = quoteText(STATUS_CODES[status] ?? '');
  return (
    `{"error":{"grpc_code":${code},"http_code":${status},` +
    `"message":${quoteText(message)},"http_status":${phrase}}}\n`
  );
}

/** Rejects a request for which no call was opened. */
export function sendStatus(response: ResponseSink, code: StatusCode, message: string): void {
  const body = errorBody(code, message);
  response.statusCode = httpStatusOf(code);
  response.setHeader('Content-Type', 'application/json');
  response.setHeader('Content-Length', Buffer.byteLength(body));
  response.end(body);
}

export type JsonHeaders =
  | { readonly ok: true; readonly metadata: Metadata; readonly timeoutMs: number | null }
  | { readonly ok: false; readonly message: string };

const PREFIX = 'grpc-metadata-';
const FORWARDED_HEADERS: ReadonlySet<string> = new Set([
  'authorization',
  TraceMetadata.PARENT,
  TraceMetadata.STATE,
]);

/**
 * Converts HTTP headers to call metadata, as etcd's gateway does: `Authorization` and
 * `Grpc-Metadata-<name>` become metadata, and `Grpc-Timeout` the deadline.
 *
 * Unlike etcd, it also forwards `traceparent` and `tracestate`. They override their
 * `Grpc-Metadata-` forms, because every hop updates them.
 *
 * `fields` alternates names and values, like Node's `rawHeaders`.
 */
export function readJsonHeaders(fields: readonly string[]): JsonHeaders {
  const metadata = new Map<string, string>();
  const prefixed = new Map<string, string>();
  let timeoutMs: number | null = null;
  for (let i = 0; i + 1 < fields.length; i += 2) {
    const name = (fields[i] as string).toLowerCase();
    const value = fields[i + 1] as string;
    if (FORWARDED_HEADERS.has(name)) addField(metadata, name, value);
    else if (name === 'grpc-timeout' && timeoutMs === null) {
      timeoutMs = parseTimeout(value);
      if (timeoutMs === null) return { ok: false, message: `invalid grpc-timeout: ${value}` };
    } else if (name.startsWith(PREFIX) && name.length > PREFIX.length) {
      const problem = addPrefixed(prefixed, name, value);
      if (problem !== null) return { ok: false, message: problem };
    }
  }
  for (const [name, value] of prefixed) if (!metadata.has(name)) metadata.set(name, value);
  return { ok: true, metadata: metadata.size === 0 ? EMPTY_METADATA : metadata, timeoutMs };
}

/** The first value wins, except that `tracestate` values are joined. */
function addField(metadata: Map<string, string>, name: string, value: string): void {
  const before = metadata.get(name);
  if (before === undefined) metadata.set(name, value);
  else if (name === TraceMetadata.STATE) metadata.set(name, `${before},${value}`);
}

/** Returns an error message, or null. */
function addPrefixed(prefixed: Map<string, string>, header: string, value: string): string | null {
  const name = header.slice(PREFIX.length);
  // As in gRPC, reserved names are not metadata.
  if (name.startsWith('grpc-') || prefixed.has(name)) return null;
  if (!name.endsWith('-bin')) {
    prefixed.set(name, value);
    return null;
  }
  try {
    const bytes = encodeUtf8(value);
    prefixed.set(name, Buffer.from(readBase64(bytes, 0, bytes.length)).toString('latin1'));
    return null;
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    return `invalid binary header ${canonical(header)}: ${error.message}`;
  }
}

/** `grpc-metadata-foo` -> `Grpc-Metadata-Foo`. */
function canonical(header: string): string {
  return header.replace(/(^|-)([a-z])/g, (_, dash: string, letter: string) => {
    return dash + letter.toUpperCase();
  });
}

export interface JsonGatewayLimits extends Pick<GrpcLimits, 'pausableMethods' | 'pausedBytesMax'> {
  /** Largest request message, as for gRPC. */
  readonly messageBytesMax: number;
  /** The JSON text of one message, which base64 and field names make larger than the message. */
  readonly bodyBytesMax: number;
  /** Concurrent requests. */
  readonly callsMax: number;
  /** The time allowed for receiving one message. */
  readonly bodyMs: number;
  /** A client that reads nothing for this long is disconnected. */
  readonly stalledMs: number;
  /** Queued response bytes per call above which backpressure applies. */
  readonly callCreditBytes: number;
  /** Queued response bytes per call at which the call is aborted. */
  readonly callQueueBytesMax: number;
}

const MIB = 1024 * 1024;

export function jsonGatewayLimits(grpc: GrpcLimits): JsonGatewayLimits {
  const { messageBytesMax, pausableMethods, pausedBytesMax } = grpc;
  return Object.freeze({
    pausableMethods,
    pausedBytesMax,
    messageBytesMax,
    bodyBytesMax: 8 * messageBytesMax,
    callsMax: 16_384,
    bodyMs: 60_000,
    stalledMs: 30_000,
    callCreditBytes: 256 * 1024,
    callQueueBytesMax: 64 * MIB,
  });
}
