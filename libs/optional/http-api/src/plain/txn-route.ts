/** `POST /api/txn`: checks the revisions of several keys, and then puts and deletes atomically. */
import { EMPTY_BYTES } from '@conclave/base';
import {
  DeleteRangeRequest,
  type RequestOp,
  type ResponseOp,
  modifiedAt,
  putOp,
  txnOp,
} from '@conclave/wire';
import { ApiError } from './api-error.js';
import type { ApiRequest } from './api-request.js';
import { type Guard, hasSucceeded } from './guarded-write.js';
import { entityTag } from './preconditions.js';
import { type TxnBody, parseTxn } from './txn-body.js';
import { readBody, sendGuarded, writeOf } from './write-call.js';

/** A client that sends one of these expects it to be a condition. */
const CONDITIONAL_HEADERS = ['if-match', 'if-none-match'];

export async function runTxn(request: ApiRequest): Promise<void> {
  if (CONDITIONAL_HEADERS.some((name) => name in request.message.headers))
    throw new ApiError('invalid-request', 'the conditions of a transaction belong in its field if');
  const { conditions, puts, deletes } = parseTxn(await readBody(request));
  const replaced = [...puts.map(({ key }) => ({ key, rangeEnd: EMPTY_BYTES })), ...deletes];
  const operations = [
    ...puts.map(({ key, value }) => putOp(key, value, 0n)),
    ...deletes.map((range): RequestOp => {
      const requestDeleteRange = DeleteRangeRequest.create(range);
      return { request: { $case: 'requestDeleteRange', requestDeleteRange } };
    }),
  ];
  const write = writeOf(request, replaced);
  const { revision } = await sendGuarded(request, write, [guardOf(conditions)], operations);
  request.exchange.respond(204, { ETag: entityTag(revision) });
  request.leases.releasePrevious(request.caller, replaced, revision);
}

/**
 * If a condition fails, the transaction checks each alone, to name those that have failed. Unlike the result
 * of a range, that of a comparison is retained for a repetition with the same write ID.
 */
function guardOf(conditions: TxnBody['conditions']): Guard {
  const compare = conditions.map(({ key, revision }) => modifiedAt(key, revision));
  return {
    compare,
    branch: 'success',
    otherwise: compare.map((one) => txnOp({ compare: [one] })),
    error(results: ResponseOp[]): ApiError {
      const failed = results.flatMap((result, i) => (hasSucceeded(result) ? [] : i));
      const places = failed.map((i) => `if[${i}]`).join(', ');
      const text = `the keys of ${places} have been created, changed or deleted; read them again`;
      return new ApiError('precondition-failed', text, failed);
    },
  };
}
