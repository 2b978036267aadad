/**
 * Which compares of a transaction did not hold: told to clients that ask for it by metadata.
 *
 * The log gets the question in etcd's own terms. The failure branch begins with one operation
 * more, a transaction that has one within it for each compare. All compares see the state before
 * the whole transaction, so those that do not succeed name the compares that failed, and read
 * their keys as they are. Apply knows nothing of it: every build does the same, and a write that
 * is sent again is answered the same.
 *
 * What came of that operation leaves the answer, and a range is put behind the client's own
 * operations: a KeyValue for each failed compare, without the value, in whose place stands the
 * compare's number.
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
} from '@conclave/wire';

/** The request as it goes into the log; so do the transactions in it. */
export function askingWhich(request: TxnRequest): TxnRequest {
  const { compare } = request;
  const success = request.success.map(nestedAsking);
  const failure = request.failure.map(nestedAsking);
  if (compare.length > 0) failure.unshift(txnOp({ success: compare.map(questionOf) }));
  return { compare, success, failure };
}

/** The answer to `request`, made from that to `askingWhich(request)`. */
export function tellingWhich(
  request: TxnRequest,
  response: TxnResponse,
  revision: Revision,
): TxnResponse {
  const { succeeded } = response;
  const ops = succeeded ? request.success : request.failure;
  const responses = [...response.responses];
  const found = succeeded || request.compare.length === 0 ? undefined : responses.shift();
  responses.forEach((op, at) => {
    const asked = ops[at]?.request;
    if (asked?.$case !== 'requestTxn' || op.response?.$case !== 'responseTxn') return;
    const responseTxn = tellingWhich(asked.requestTxn, op.response.responseTxn, revision);
    responses[at] = { response: { $case: 'responseTxn', responseTxn } };
  });
  if (found !== undefined) responses.push(failedOf(request.compare, found, revision));
  return { ...response, responses };
}

function txnOp(fields: Partial<TxnRequest>): RequestOp {
  return { request: { $case: 'requestTxn', requestTxn: TxnRequest.create(fields) } };
}

function nestedAsking(op: RequestOp): RequestOp {
  return op.request?.$case === 'requestTxn' ? txnOp(askingWhich(op.request.requestTxn)) : op;
}

/** Fails as the compare does, and then reads its key; of a range there may be too many. */
function questionOf(compare: Compare): RequestOp {
  const { key, rangeEnd } = compare;
  const requestRange = RangeRequest.create({ key, keysOnly: true });
  const read: RequestOp = { request: { $case: 'requestRange', requestRange } };
  return txnOp({ compare: [compare], failure: rangeEnd.length === 0 ? [read] : [] });
}

function failedOf(compares: readonly Compare[], found: ResponseOp, revision: Revision): ResponseOp {
  const each = found.response?.$case === 'responseTxn' ? found.response.responseTxn.responses : [];
  const kvs = each.flatMap(({ response }, at) => {
    if (response?.$case !== 'responseTxn' || response.responseTxn.succeeded) return [];
    const read = response.responseTxn.responses[0]?.response;
    const there = read?.$case === 'responseRange' ? read.responseRange.kvs[0] : undefined;
    const value = encodeUtf8(String(at));
    return [KeyValue.create({ key: (compares[at] as Compare).key, ...there, value })];
  });
  const header = ResponseHeader.create({ revision });
  const responseRange = RangeResponse.create({ header, kvs, count: kvs.length });
  return { response: { $case: 'responseRange', responseRange } };
}
