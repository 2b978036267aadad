/**
 * The Lock service. Each waiter puts the key `<name>/<lease>`, and the key with the lowest create
 * revision holds the lock. A lease can expire without its holder noticing, so protected writes
 * should compare the create revision of the lock key.
 */
import { type RequestHeaders, EMPTY_BYTES } from '@conclave/base';
import {
  DeleteRangeRequest,
  LockRequest,
  LockResponse,
  RangeRequest,
  RequestField,
  TxnRequest,
  UnlockRequest,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { prefixRange } from './internal-watch.js';
import { Recipe, createdAt, keyOfLease, prefixOf, putOp, rangeOf, rangeOp } from './recipe.js';
import type { UnaryCall } from '../call/unary-call.js';

export function lock(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { name, lease } = LockRequest.decode(body);
  const recipe = new Recipe(api, call);
  const prefix = prefixOf(name);
  recipe.session(lease, (session) => {
    const key = keyOfLease(prefix, session);
    // A compare stops at the first key, whereas a range would count the whole queue.
    const ifEmpty = TxnRequest.create({
      compare: [{ ...createdAt(key, 0), ...prefixRange(prefix) }],
    });
    const acquire = TxnRequest.create({
      compare: [createdAt(key, 0)],
      success: [
        { request: { $case: 'requestTxn', requestTxn: ifEmpty } },
        putOp(key, EMPTY_BYTES, session),
      ],
      failure: [rangeOp(RangeRequest.create({ key }))],
    });
    call.onCancelled(() => leaveQueue(api, call.headers, key));
    recipe.txn(acquire, (response, revision) => {
      const own = response.succeeded ? revision : rangeOf(response, 0).kvs[0]?.createRevision;
      if (own === undefined) return recipe.fail('session-expired');
      const first = response.responses[0]?.response;
      const wasEmpty = first?.$case === 'responseTxn' && first.responseTxn.succeeded;
      if (wasEmpty) return replyWithKey(api, call, key, revision);
      recipe.waitDeletes(prefix, own, () => verify(api, call, recipe, key));
    });
  });
}

/** After the wait, the caller holds the lock if its own key still exists. */
function verify(api: ApiContext, call: UnaryCall, recipe: Recipe, key: Uint8Array): void {
  recipe.range(RangeRequest.create({ key }), (response, revision) => {
    if (response.kvs.length === 0) return recipe.fail('session-expired');
    replyWithKey(api, call, key, revision);
  });
}

function replyWithKey(api: ApiContext, call: UnaryCall, key: Uint8Array, revision: number): void {
  call.reply(api.encodeResponse(revision, LockResponse.encode({ header: null, key })));
}

/** Removes the queue entry of a client that stopped waiting. */
export function leaveQueue(api: ApiContext, headers: RequestHeaders, key: Uint8Array): void {
  const body = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key }));
  const request = { field: RequestField.DELETE_RANGE, body };
  api.proposeAsCaller(headers, request, api.requestTimeoutMs, () => undefined);
}

export function unlock(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { key } = UnlockRequest.decode(body);
  const recipe = new Recipe(api, call);
  if (key.length === 0) return recipe.fail('empty-key');
  recipe.deleteKey(key, (revision) => call.reply(api.encodeResponse(revision, EMPTY_BYTES)));
}
