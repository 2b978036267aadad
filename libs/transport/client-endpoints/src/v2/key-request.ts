/**
 * Converts the parameters of a `/v2/keys` request to a `V2Request`, with etcd's checks in etcd's
 * order.
 */
import { NUMBER_MAX } from '@conclave/base';
import { V2Request } from '@conclave/wire';

import type { Form, FormValues } from './go-form.js';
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
function flag(values: FormValues, name: string): boolean {
  const text = values.get(name);
  if (text === undefined || FALSE.has(text)) return false;
  if (TRUE.has(text)) return true;
  throw new InvalidParameterError(KeyErrorCode.INVALID_FIELD, `invalid value for "${name}"`);
}

/** Returns null if the parameter is absent. */
function optionalFlag(values: FormValues, name: string): boolean | null {
  const text = values.get(name);
  if (text === undefined) return null;
  if (TRUE.has(text)) return true;
  if (FALSE.has(text)) return false;
  throw new InvalidParameterError(KeyErrorCode.INVALID_FIELD, `invalid value for ${name}`);
}
