/**
 * Reports which compares of a transaction failed, for clients that request it with metadata.
 *
 * The request is rewritten using only etcd's operations. The failure branch gets an additional
 * first operation: a transaction that holds one nested transaction per compare. All compares see
 * the state before the outer transaction, so the nested ones that fail identify the failed compares
 * and read their keys. The state machine needs no support, so it takes no feature number
 * and a retried write gets the same response.
 *
 * The result of that operation is removed from the response, and a range response is appended after
 * those of the client's operations. It has one KeyValue per failed compare, whose value is the
 * compare's index.
 */
import { type Revision, encodeUtf8 } from '@conclave/base';
import {
  type Compare,
  KeyValue,
  RangeRequest,
  RangeResponse,
  type RequestOp,
  ResponseHeader,
  type ResponseOp,
  TxnRequest,
  type TxnResponse,
  txnOp,
} from '@conclave/wire';

/** Rewrites a request, including its nested transactions, for the log. */
export function withCompareProbes(request: TxnRequest): TxnRequest {
  const { compare } = request;
  const success = request.success.map(withNestedProbes);
  const failure = request.failure.map(withNestedProbes);
  if (compare.length > 0) failure.unshift(txnOp({ success: compare.map(compareProbe) }));
  return { compare, success, failure };
}

/** Converts the response to `withCompareProbes(request)` into the response to `request`. */
export function withFailedCompares(
  request: TxnRequest,
  response: TxnResponse,
  revision: Revision,
): TxnResponse {
  const { succeeded } = response;
  const ops = succeeded ? request.success : request.failure;
  const responses = [...response.responses];
  const found = succeeded || request.compare.length === 0 ? undefined : responses.shift();
  responses.forEach((op, at) => {
    const original = ops[at]?.request;
    if (original?.$case !== 'requestTxn' || op.response?.$case !== 'responseTxn') return;
    const responseTxn = withFailedCompares(original.requestTxn, op.response.responseTxn, revision);
    responses[at] = { response: { $case: 'responseTxn', responseTxn } };
  });
  if (found !== undefined) responses.push(failedComparesResponse(request.compare, found, revision));
  return { ...response, responses };
}

function withNestedProbes(op: RequestOp): RequestOp {
  return op.request?.$case === 'requestTxn' ? txnOp(withCompareProbes(op.request.requestTxn)) : op;
}

/**
 * Returns an operation that reads the compare's key if the compare fails. A range is not read,
 * because it may be large.
 */
function compareProbe(compare: Compare): RequestOp {
  const { key, rangeEnd } = compare;
  const requestRange = RangeRequest.create({ key, keysOnly: true });
  const read: RequestOp = { request: { $case: 'requestRange', requestRange } };
  return txnOp({ compare: [compare], failure: rangeEnd.length === 0 ? [read] : [] });
}

function failedComparesResponse(
  compares: readonly Compare[],
  found: ResponseOp,
  revision: Revision,
): ResponseOp {
  const each = found.response?.$case === 'responseTxn' ? found.response.responseTxn.responses : [];
  const kvs = each.flatMap(({ response }, at) => {
    if (response?.$case !== 'responseTxn' || response.responseTxn.succeeded) return [];
    const read = response.responseTxn.responses[0]?.response;
    const current = read?.$case === 'responseRange' ? read.responseRange.kvs[0] : undefined;
    const value = encodeUtf8(String(at));
    return [KeyValue.create({ key: (compares[at] as Compare).key, ...current, value })];
  });
  const header = ResponseHeader.create({ revision });
  const responseRange = RangeResponse.create({ header, kvs, count: kvs.length });
  return { response: { $case: 'responseRange', responseRange } };
}
