import { type RequestOp, TxnRequest, exceedsTxnOperations } from '../index.js';

/** Returns a transaction whose lists have these lengths, from the outermost level inwards. */
function nested([length = 0, ...inner]: readonly number[]): TxnRequest {
  const operation: RequestOp = {
    request: inner.length > 0 ? { $case: 'requestTxn', requestTxn: nested(inner) } : null,
  };
  return TxnRequest.create({ success: Array.from({ length }, () => operation) });
}

test('the longest list of each level counts against the limit', () => {
  const body = TxnRequest.encode(nested([40, 40, 30]));
  expect([109, 110].map((limit) => exceedsTxnOperations(body, limit))).toEqual([true, false]);
});
