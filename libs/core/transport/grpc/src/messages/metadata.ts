/**
 * Parses HTTP/2 header fields into `RequestHeaders`, or into the status that rejects the call.
 *
 * The transport's own fields (pseudo-headers, `te`, `content-type`, `user-agent`, `grpc-*` and
 * others) are not metadata. If a field is repeated, the first value is used, as in etcd.
 */
import {
  EMPTY_METADATA,
  type PeerIdentity,
  type RequestHeaders,
  Status,
  type StatusCode,
  encodeUtf8,
  peerAt,
} from '@conclave/base';

/** Placeholder headers for a rejected call. */
export const EMPTY_HEADERS: RequestHeaders = Object.freeze({
  method: '',
  metadata: EMPTY_METADATA,
  timeoutMs: null,
  peer: peerAt(''),
});

/** The response to a call that is rejected before it reaches a handler. */
export interface HeaderRejection {
  readonly ok: false;
  readonly httpStatus: number;
  readonly code: StatusCode;
  readonly message: string;
}

/** How the messages of a call are encoded. */
export interface CallEncoding {
  /** The response's content type, or empty if the request is not gRPC. */
  readonly contentType: string;
  /** Request messages may be compressed. Responses never are. */
  readonly isGzip: boolean;
}

export type ParsedHeaders =
  | (CallEncoding & {
      readonly ok: true;
      readonly headers: RequestHeaders;
      /** The service in the path `/service/method`. */
      readonly service: string;
    })
  | HeaderRejection;

export const CONTENT_TYPE = 'application/grpc';
/** The service name under which a handler receives requests that are not gRPC. */
export const HTTP_SERVICE = '';
export const PLAIN_ENCODING: CallEncoding = Object.freeze({
  contentType: CONTENT_TYPE,
  isGzip: false,
});
/** A longer content type gets `CONTENT_TYPE` in the response. */
const CONTENT_TYPE_BYTES_MAX = 64;

/** Returns the response's content type, or null if the request is not gRPC. */
export function responseContentType(requested: string): string | null {
  if (requested === CONTENT_TYPE) return CONTENT_TYPE;
  const lower = requested.toLowerCase();
  if (!lower.startsWith(CONTENT_TYPE)) return null;
  const next = lower[CONTENT_TYPE.length];
  if (next === undefined || next === ';') return CONTENT_TYPE;
  if (next !== '+') return null;
  return lower.length <= CONTENT_TYPE_BYTES_MAX ? lower : CONTENT_TYPE;
}

function refuse(httpStatus: number, code: StatusCode, message: string): HeaderRejection {
  return { ok: false, httpStatus, code, message };
}

/** Either of the last two characters may be padding. */
const BASE64 = /^[A-Za-z0-9+/]*(=[A-Za-z0-9+/=]?)?$/;

/** Decodes a `-bin` value (base64, padding optional) to a byte string. Returns null if invalid. */
export function decodeBinary(value: string): string | null {
  const comma = value.indexOf(',');
  const first = comma < 0 ? value : value.slice(0, comma);
  if (!BASE64.test(first)) return null;
  return Buffer.from(first, 'base64').toString('latin1');
}

interface RawHeaders {
  method: string;
  path: string;
  scheme: string;
  authority: string;
  userAgent: string;
  contentType: string;
  timeout: string | null;
  encoding: string | null;
  metadata: Map<string, string> | null;
}

function collect(fields: readonly string[]): RawHeaders {
  const raw: RawHeaders = {
    method: '',
    path: '',
    scheme: '',
    authority: '',
    userAgent: '',
    contentType: '',
    timeout: null,
    encoding: null,
    metadata: null,
  };
  for (let i = 0; i + 1 < fields.length; i += 2) {
    const name = (fields[i] as string).toLowerCase();
    const value = fields[i + 1] as string;
    switch (name) {
      case ':method':
        raw.method = value;
        break;
      case ':path':
        raw.path = value;
        break;
      case ':scheme':
        raw.scheme = value;
        break;
      case ':authority':
        raw.authority = value;
        break;
      case 'user-agent':
        raw.userAgent = value;
        break;
      case 'content-type':
        raw.contentType = value;
        break;
      case 'grpc-timeout':
        raw.timeout ??= value;
        break;
      case 'grpc-encoding':
        raw.encoding ??= value;
        break;
      case 'te':
      case 'accept-encoding':
      case 'content-length':
      case 'host':
        break;
      default:
        if (!name.startsWith(':') && !name.startsWith('grpc-')) addMetadata(raw, name, value);
    }
  }
  return raw;
}

function addMetadata(raw: RawHeaders, name: string, value: string): void {
  const text = name.endsWith('-bin') ? decodeBinary(value) : value;
  if (text === null) return;
  raw.metadata ??= new Map();
  if (!raw.metadata.has(name)) raw.metadata.set(name, text);
}

/** For plain HTTP, every field becomes metadata, including the pseudo-headers. */
function parseHttpHeaders(fields: readonly string[], peer: PeerIdentity): ParsedHeaders {
  const metadata = new Map<string, string>();
  for (let i = 0; i + 1 < fields.length; i += 2) {
    const name = fields[i] as string;
    const before = metadata.get(name);
    const separator = name === 'cookie' ? '; ' : ', ';
    const value = fields[i + 1] as string;
    metadata.set(name, before === undefined ? value : before + separator + value);
  }
  const headers = { method: '', metadata, timeoutMs: null, peer };
  return { ok: true, headers, service: HTTP_SERVICE, contentType: '', isGzip: false };
}

/**
 * `fields` alternates names and values, in wire order. If `acceptsHttp` is true, a request that is
 * not gRPC is routed to `HTTP_SERVICE` instead of being rejected.
 */
export function parseRequestHeaders(
  fields: readonly string[],
  peer: PeerIdentity,
  acceptsHttp = false,
): ParsedHeaders {
  const raw = collect(fields);
  if (acceptsHttp && (raw.method !== 'POST' || responseContentType(raw.contentType) === null)) {
    return parseHttpHeaders(fields, peer);
  }
  if (raw.method !== 'POST') {
    const text = `received a HEADERS frame with :method "${raw.method}" which should be POST`;
    return refuse(405, Status.INTERNAL, text);
  }
  const contentType = responseContentType(raw.contentType);
  if (contentType === null) {
    const text = `invalid gRPC request content-type ${JSON.stringify(raw.contentType)}`;
    return refuse(415, Status.INVALID_ARGUMENT, text);
  }
  let timeoutMs: number | null = null;
  if (raw.timeout !== null) {
    timeoutMs = parseTimeout(raw.timeout);
    if (timeoutMs === null) {
      return refuse(400, Status.INTERNAL, `malformed grpc-timeout: ${JSON.stringify(raw.timeout)}`);
    }
  }
  const path = raw.path;
  const slash = path.lastIndexOf('/');
  if (!path.startsWith('/') || slash < 1) {
    const text = `malformed method name: ${JSON.stringify(path)}`;
    return refuse(200, Status.UNIMPLEMENTED, text);
  }
  const isGzip = raw.encoding === 'gzip';
  if (raw.encoding !== null && !isGzip && raw.encoding !== 'identity' && raw.encoding !== '') {
    const text = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(raw.encoding)}`;
    return refuse(200, Status.UNIMPLEMENTED, text);
  }
  const metadata = raw.metadata ?? EMPTY_METADATA;
  const client = { url: `${raw.scheme}://${raw.authority}`, userAgent: raw.userAgent };
  const headers = { method: path, metadata, timeoutMs, peer, client };
  return { ok: true, headers, service: path.slice(1, slash), contentType, isGzip };
}

const TIMEOUT = /^\d{1,8}[HMSmun]$/;
const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/**
 * The `grpc-timeout` header: one to eight digits, followed by a unit (H, M, S, m, u or n).
 *
 * Returns milliseconds, possibly fractional, or null if the text is invalid.
 */
export function parseTimeout(text: string): number | null {
  if (!TIMEOUT.test(text)) return null;
  return Number.parseInt(text, 10) * (UNIT_MS[text[text.length - 1] as string] as number);
}

const DIGITS_MAX = 99_999_999;

/** Formats a timeout, rounded up and capped at eight digits of seconds. */
export function timeoutText(ms: number): string {
  const roundedMs = Math.max(1, Math.ceil(ms));
  if (roundedMs <= DIGITS_MAX) return `${roundedMs}m`;
  return `${Math.min(DIGITS_MAX, Math.ceil(ms / 1000))}S`;
}

const HEX = '0123456789ABCDEF';
const NEEDS_ENCODING = /[^ -$&-~]|^ | $/;

/**
 * Percent-encodes `grpc-message`: `%` and every UTF-8 byte outside printable ASCII. Leading and
 * trailing spaces are also encoded, because RFC 9113 section 8.2.1 forbids them.
 *
 * Returns `text` itself if it needs no encoding.
 */
export function encodeStatusText(text: string): string {
  if (!NEEDS_ENCODING.test(text)) return text;
  const bytes = encodeUtf8(text);
  let out = '';
  for (let i = 0; i < bytes.length; i++) {
    const b = bytes[i] as number;
    const isEdge = i === 0 || i === bytes.length - 1;
    if (b < 0x20 || b > 0x7e || b === 0x25 || (b === 0x20 && isEdge)) {
      out += `%${HEX[b >> 4]}${HEX[b & 15]}`;
    } else {
      out += String.fromCharCode(b);
    }
  }
  return out;
}
