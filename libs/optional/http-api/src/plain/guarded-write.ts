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
} from '@conclave/wire';
import { ApiError } from './api-error.js';

export interface Guard {
  readonly compare: Compare[];
  /** The branch that leads to the write. */
  readonly branch: 'success' | 'failure';
  readonly error: () => ApiError;
}

/** `guards` must not be empty. */
export function guardedTxn(guards: readonly Guard[], write: RequestOp): TxnRequest {
  const [{ compare, branch }, ...inner] = guards as [Guard, ...Guard[]];
  const operation: RequestOp =
    inner.length === 0
      ? write
      : { request: { $case: 'requestTxn', requestTxn: guardedTxn(inner, write) } };
  return TxnRequest.create({ compare, [branch]: [operation] });
}

/** Returns the response of the write, or throws the error of the first guard that has failed. */
export function guardedResult(
  guards: readonly Guard[],
  responseTxn: TxnResponse,
): ResponseOp['response'] {
  let result: ResponseOp['response'] = { $case: 'responseTxn', responseTxn };
  for (const { branch, error } of guards) {
    if (result?.$case !== 'responseTxn')
      throw new ApiError('internal', 'the response of the member lacks a nested transaction');
    const { succeeded, responses }: TxnResponse = result.responseTxn;
    if (succeeded !== (branch === 'success')) throw error();
    result = responses[0]?.response ?? null;
  }
  return result;
}
