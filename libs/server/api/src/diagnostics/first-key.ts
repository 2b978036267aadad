/** Extracts the first key that a request names, to identify it in the slow-request log. */
import { EMPTY_BYTES, encodeUtf8 } from '@conclave/base';
import {
  DecodeError,
  KvService,
  METHODS_BY_PATH,
  type RequestOp,
  type TxnRequest,
  V2Service,
} from '@conclave/wire';

/** Longer keys are truncated. Keys are copied so that they do not retain the request. */
const KEY_BYTES_MAX = 512;

export interface FirstKey {
  readonly key: Uint8Array;
  /** As in a RangeRequest: empty for a single key. */
  readonly rangeEnd: Uint8Array;
}

const NONE: FirstKey = { key: EMPTY_BYTES, rangeEnd: EMPTY_BYTES };

export function firstKeyOf(path: string, body: Uint8Array): FirstKey {
  const method = METHODS_BY_PATH.get(path);
  if (method === undefined) return NONE;
  try {
    const request = method.request.decode(body);
    const named = path === KvService.txn.path ? ofTxn(request as TxnRequest) : ofRequest(request);
    return { key: truncatedCopy(named.key), rangeEnd: truncatedCopy(named.rangeEnd) };
  } catch (error) {
    if (error instanceof DecodeError) return NONE;
    throw error;
  }

  function ofRequest(request: unknown): FirstKey {
    if (path === V2Service.do.path) {
      return { ...NONE, key: encodeUtf8((request as { path: string }).path) };
    }
    const { key, rangeEnd } = request as Partial<FirstKey>;
    return key instanceof Uint8Array ? { key, rangeEnd: rangeEnd ?? EMPTY_BYTES } : NONE;
  }
}

/** Prefers a compared key, because a transaction usually changes the keys that it compares. */
function ofTxn({ compare, success, failure }: TxnRequest): FirstKey {
  const [compared] = compare;
  if (compared !== undefined) return compared;
  const [first] = [...success, ...failure];
  return first === undefined ? NONE : ofOperation(first);
}

function ofOperation({ request }: RequestOp): FirstKey {
  switch (request?.$case) {
    case 'requestPut':
      return { ...NONE, key: request.requestPut.key };
    case 'requestRange':
      return request.requestRange;
    case 'requestDeleteRange':
      return request.requestDeleteRange;
    case 'requestTxn':
      return ofTxn(request.requestTxn);
    case undefined:
      return NONE;
  }
}

function truncatedCopy(bytes: Uint8Array): Uint8Array {
  return bytes.slice(0, KEY_BYTES_MAX);
}
