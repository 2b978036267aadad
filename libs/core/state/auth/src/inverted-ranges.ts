/**
 * An inverted range is one whose end sorts before its key. It selects nothing, and etcd requires only
 * the permission on its key. `allows` requires every key between the two bounds, and it cannot change:
 * it runs at apply time, where members of different releases and replays of old logs must agree.
 *
 * The member that receives a request therefore replaces an inverted range with the equally empty
 * range [key, key). For that range, `allows` requires only the key.
 */
import { compareBytes } from '@conclave/base';
import type { RequestOp, TxnRequest } from '@conclave/wire';
import type { KeyRequest, KeySelection } from './types.js';

export function hasInvertedRange(keyRequest: KeyRequest): boolean {
  return withoutInvertedRanges(keyRequest) !== keyRequest;
}

/** Returns an equivalent request, or the argument itself if it contains no inverted range. */
export function withoutInvertedRanges<T extends KeyRequest>(keyRequest: T): T {
  if (keyRequest.type === 'put') return keyRequest;
  const request =
    keyRequest.type === 'txn' ? rewriteTxn(keyRequest.request) : rewriteRange(keyRequest.request);
  return request === keyRequest.request ? keyRequest : { ...keyRequest, request };
}

function rewriteRange<T extends KeySelection>(selection: T): T {
  const { key, rangeEnd } = selection;
  // An empty end selects one key, and "\0" selects all keys from the key on.
  const isSpecial = rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0);
  if (isSpecial || compareBytes(rangeEnd, key) >= 0) return selection;
  return { ...selection, rangeEnd: key };
}

function rewriteTxn(txn: TxnRequest): TxnRequest {
  const compare = rewriteAll(txn.compare, rewriteRange);
  const success = rewriteAll(txn.success, rewriteOp);
  const failure = rewriteAll(txn.failure, rewriteOp);
  const isSame = compare === txn.compare && success === txn.success && failure === txn.failure;
  return isSame ? txn : { compare, success, failure };
}

function rewriteAll<T>(items: T[], rewrite: (item: T) => T): T[] {
  const rewritten = items.map(rewrite);
  return rewritten.every((item, i) => item === items[i]) ? items : rewritten;
}

function rewriteOp(op: RequestOp): RequestOp {
  const { request } = op;
  switch (request?.$case) {
    case 'requestRange': {
      const requestRange = rewriteRange(request.requestRange);
      return requestRange === request.requestRange ? op : { request: { ...request, requestRange } };
    }
    case 'requestDeleteRange': {
      const requestDeleteRange = rewriteRange(request.requestDeleteRange);
      if (requestDeleteRange === request.requestDeleteRange) return op;
      return { request: { ...request, requestDeleteRange } };
    }
    case 'requestTxn': {
      const requestTxn = rewriteTxn(request.requestTxn);
      return requestTxn === request.requestTxn ? op : { request: { ...request, requestTxn } };
    }
    default:
      return op;
  }
}
