/**
 * A conditional write as a transaction. Each guard is one level of nesting, so the response shows which
 * has failed, also when a write ID returns the result of an earlier attempt.
 */
import {
  type Compare,
  type RequestOp,
  type ResponseOp,
  TxnRequest,
  type TxnResponse,
  txnOp,
} from '@conclave/wire';
import { ApiError } from './api-error.js';

export interface Guard {
  readonly compare: Compare[];
  /** The branch that leads to the write. */
  readonly branch: 'success' | 'failure';
  /** The other branch, whose results `error` receives. */
  readonly otherwise?: RequestOp[];
  readonly error: (results: ResponseOp[]) => ApiError;
}

/** Reports whether the comparisons of a `txnOp` were true. */
export function hasSucceeded(result: ResponseOp | undefined): boolean {
  return result?.response?.$case === 'responseTxn' && result.response.responseTxn.succeeded;
}

/** `guards` must not be empty. */
export function guardedTxn(guards: readonly Guard[], writes: RequestOp[]): TxnRequest {
  const [{ compare, branch, otherwise = [] }, ...inner] = guards as [Guard, ...Guard[]];
  const next = inner.length === 0 ? writes : [txnOp(guardedTxn(inner, writes))];
  const [success, failure] = branch === 'success' ? [next, otherwise] : [otherwise, next];
  return TxnRequest.create({ compare, success, failure });
}

/** Returns the responses of the writes, or throws the error of the first guard that has failed. */
export function guardedResults(guards: readonly Guard[], responseTxn: TxnResponse): ResponseOp[] {
  let results: ResponseOp[] = [{ response: { $case: 'responseTxn', responseTxn } }];
  for (const { branch, error } of guards) {
    const result = results[0]?.response;
    if (result?.$case !== 'responseTxn')
      throw new ApiError('internal', 'the response of the member lacks a nested transaction');
    results = result.responseTxn.responses;
    if (result.responseTxn.succeeded !== (branch === 'success')) throw error(results);
  }
  return results;
}
