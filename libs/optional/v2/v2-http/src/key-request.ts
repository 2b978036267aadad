/**
 * Converts the parameters of a `/v2/keys` request to a `V2Request`, with etcd's checks in etcd's
 * order.
 */
import { NUMBER_MAX, announceAllocation } from '@conclave/base';
import { V2Request } from '@conclave/wire';
import { type KeyError, KeyErrorCode } from './key-error.js';

export type KeyRequest =
  | {
      readonly ok: true;
      readonly request: V2Request;
      /** A successful write returns only its action. */
      readonly noValueOnSuccess: boolean;
    }
  | { readonly ok: false; readonly error: KeyError };

const TRUE = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const FALSE = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);
const UINT64_MAX = 2n ** 64n - 1n;
const NS_PER_S = 1_000_000_000n;
const NS_PER_MS = 1_000_000n;

class InvalidParameterError extends Error {
  readonly code: number;

  constructor(code: number, cause: string) {
    super(cause);
    this.code = code;
  }
}

/**
 * `path` is decoded and relative to `/v2/keys`. `nowMs` is the Unix time from which a TTL counts.
 */
export function readKeyRequest(
  method: string,
  path: string,
  { values, error: formError }: Form,
  nowMs: number,
): KeyRequest {
  try {
    if (formError !== null) throw new InvalidParameterError(KeyErrorCode.INVALID_FORM, formError);
    return { ok: true, ...read(method, path, values, nowMs) };
  } catch (error) {
    if (!(error instanceof InvalidParameterError)) throw error;
    return { ok: false, error: { code: error.code, cause: error.message, index: 0 } };
  }
}

function read(
  method: string,
  path: string,
  values: FormValues,
  nowMs: number,
): { readonly request: V2Request; readonly noValueOnSuccess: boolean } {
  const { BAD_INDEX, INVALID_FIELD, NO_PREV_VALUE } = KeyErrorCode;
  const prevIndex = uint(values, 'prevIndex', BAD_INDEX);
  const since = uint(values, 'waitIndex', BAD_INDEX);
  const recursive = flag(values, 'recursive');
  const sorted = flag(values, 'sorted');
  const wait = flag(values, 'wait');
  const dir = flag(values, 'dir');
  const quorum = flag(values, 'quorum');
  const stream = flag(values, 'stream');
  if (wait && method !== 'GET') {
    throw new InvalidParameterError(INVALID_FIELD, '"wait" can only be used with GET requests');
  }
  const prevValue = values.get('prevValue');
  if (prevValue === '')
    throw new InvalidParameterError(NO_PREV_VALUE, '"prevValue" cannot be empty');
  const noValueOnSuccess = flag(values, 'noValueOnSuccess');
  const hasTtl = (values.get('ttl') ?? '') !== '';
  const ttl = hasTtl ? uint(values, 'ttl', KeyErrorCode.BAD_TTL) : 0n;
  const prevExist = optionalFlag(values, 'prevExist');
  const refresh = optionalFlag(values, 'refresh');
  const value = values.get('value') ?? '';
  if (refresh === true && value !== '') {
    throw new InvalidParameterError(
      KeyErrorCode.VALUE_ON_REFRESH,
      'A value was provided on a refresh',
    );
  }
  if (refresh === true && !hasTtl) {
    throw new InvalidParameterError(KeyErrorCode.NO_TTL_ON_REFRESH, 'No TTL value set');
  }
  const nowNs = BigInt(Math.floor(nowMs)) * NS_PER_MS;
  const request = V2Request.create({
    method,
    path: path.replace(/\/+$/, '') || '/',
    val: value,
    dir,
    prevValue: prevValue ?? '',
    prevIndex: clamped(prevIndex),
    prevExist,
    // As in etcd, a TTL that overflows 64 bits wraps around.
    expiration: hasTtl ? BigInt.asIntN(64, nowNs + ttl * NS_PER_S) : 0n,
    wait,
    since: clamped(since),
    recursive,
    sorted,
    quorum,
    time: nowNs,
    stream,
    refresh,
  });
  return { request, noValueOnSuccess };
}

function clamped(value: bigint): number {
  return value > BigInt(NUMBER_MAX) ? NUMBER_MAX : Number(value);
}

/** Returns 0 if the parameter is absent. */
function uint(values: FormValues, name: string, code: number): bigint {
  const text = values.get(name);
  if (text === undefined) return 0n;
  const value = /^\d{1,40}$/.test(text) ? BigInt(text) : null;
  if (value === null || value > UINT64_MAX) {
    throw new InvalidParameterError(code, `invalid value for "${name}"`);
  }
  return value;
}

/** Returns false if the parameter is absent. */
function flag(values: FormValues, name: string, label = `"${name}"`): boolean {
  const text = values.get(name);
  if (text === undefined || FALSE.has(text)) return false;
  if (TRUE.has(text)) return true;
  throw new InvalidParameterError(KeyErrorCode.INVALID_FIELD, `invalid value for ${label}`);
}

/** Returns null if the parameter is absent. */
function optionalFlag(values: FormValues, name: string): boolean | null {
  // etcd does not quote the name in these errors.
  return values.has(name) ? flag(values, name, name) : null;
}

/** The first value of each name. */
export type FormValues = ReadonlyMap<string, string>;

export interface Form {
  readonly values: FormValues;
  /** The parse error, if any. The valid fields are still returned. */
  readonly error: string | null;
}

/** The same limit as in recent Go releases. */
const FIELDS_MAX = 10_000;
/** The text of a body, and the bytes and the text of its decoded values. */
const PARSED_COPIES = 3;
const NO_FORM: Form = Object.freeze({ values: new Map(), error: null });
const FORM_TYPE = 'application/x-www-form-urlencoded';
const TOKEN = "[!#$%&'*+.^_`|~0-9A-Za-z-]+";
const MEDIA_TYPE = new RegExp(`^((?:${TOKEN})?)(/?)((?:${TOKEN})?)(.*)$`, 's');
const PARAMETERS = new RegExp(
  `^(;\\s*${TOKEN}\\s*=\\s*(${TOKEN}|"([^"\\\\]|\\\\.)*")\\s*)*;?\\s*$`,
);

/**
 * Parses query strings and form bodies like Go's net/http, including its error texts, because v2
 * clients depend on that behavior.
 *
 * Inputs are byte strings with one character per byte, as node:http provides them.
 *
 * Values in the body override those in the query.
 */
export function readForm(query: string, contentType: string | null, body: Buffer): Form {
  const fromQuery = readFields(query);
  if (contentType === null) return fromQuery;
  const fromBody = readBody(contentType, body);
  if (fromBody.values.size === 0 && fromBody.error === null) return fromQuery;
  const values = new Map([...fromQuery.values, ...fromBody.values]);
  return { values, error: fromBody.error ?? fromQuery.error };
}

/** Ignores a body that is not form-encoded. */
function readBody(contentType: string, body: Buffer): Form {
  const semicolon = contentType.indexOf(';');
  const type = (semicolon < 0 ? contentType : contentType.slice(0, semicolon)).trim().toLowerCase();
  const error = mediaTypeError(type, semicolon < 0 ? '' : contentType.slice(semicolon));
  if (type !== FORM_TYPE) return error === null ? NO_FORM : { ...NO_FORM, error };
  announceAllocation(PARSED_COPIES * body.length);
  const form = readFields(body.toString('latin1'));
  return { values: form.values, error: error ?? form.error };
}

function mediaTypeError(type: string, parameters: string): string | null {
  const [, name = '', slash = '', subtype = '', rest = ''] = MEDIA_TYPE.exec(type) ?? [];
  if (name === '') return 'mime: no media type';
  if (slash === '') {
    if (subtype + rest !== '') return 'mime: expected slash after first token';
  } else if (subtype === '') return 'mime: expected token after slash';
  else if (rest !== '') return 'mime: unexpected content after media subtype';
  return PARAMETERS.test(parameters) ? null : 'mime: invalid media parameter';
}

function readFields(text: string): Form {
  const values = new Map<string, string>();
  let error: string | null = null;
  let at = 0;
  for (let count = 0; at < text.length; count++) {
    if (count === FIELDS_MAX) {
      return { values, error: 'number of URL query parameters exceeded limit' };
    }
    const ampersand = text.indexOf('&', at);
    const end = ampersand < 0 ? text.length : ampersand;
    const field = text.slice(at, end);
    at = end + 1;
    if (field.includes(';')) {
      error = 'invalid semicolon separator in query';
      continue;
    }
    if (field === '') continue;
    const equals = field.indexOf('=');
    const name = equals < 0 ? field : field.slice(0, equals);
    const value = equals < 0 ? '' : field.slice(equals + 1);
    const [key, decoded] = [unescape(name), unescape(value)];
    if (key === null || decoded === null)
      error ??= `invalid URL escape ${JSON.stringify(badEscape(key === null ? name : value))}`;
    else if (!values.has(key)) values.set(key, decoded);
  }
  return { values, error };
}

function badEscape(text: string): string {
  const at = text.search(/%(?![0-9a-fA-F]{2})/);
  return text.slice(at, at + 3);
}

const ENCODED = /[%+\u0080-\u00ff]/;
/** The value of each hexadecimal digit, and -1 for other bytes. */
const DIGITS = Int8Array.from({ length: 256 }, (_, byte) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(byte).toLowerCase()),
);

/** Returns null if an escape is invalid. A body can have megabytes, so one pass validates and decodes. */
function unescape(text: string): string | null {
  if (!ENCODED.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte === 0x25) {
      const high = DIGITS[bytes[at + 1] ?? 0] as number;
      const low = DIGITS[bytes[at + 2] ?? 0] as number;
      if ((high | low) < 0) return null;
      bytes[length++] = 16 * high + low;
      at += 2;
    } else bytes[length++] = byte === 0x2b ? 0x20 : byte;
  }
  return bytes.toString('utf8', 0, length);
}
