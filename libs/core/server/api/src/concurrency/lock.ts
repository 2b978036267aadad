/**
 * The Lock service. Each waiter puts the key `<name>/<lease>`, and the key with the lowest create
 * revision holds the lock. A lease can expire without its holder noticing, so protected writes
 * should compare the create revision of the lock key.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  type RequestHeaders,
  Status,
  fromByteString,
  toByteString,
} from '@conclave/base';
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LockRequest,
  LockResponse,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RequestField,
  RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
  TxnResponse,
  UnlockRequest,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { prefixRange } from './internal-watch.js';
import type { UnaryCall } from '../call/unary-call.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { newLeaseId } from '../lease/lease.js';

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

/** The TTL of the lease that is granted if the caller passes none. Nothing renews it. */
const SESSION_TTL_SECONDS = 60;

/**
 * The building blocks of the Lock and Election services: transactions, reads and waits for
 * deletions, run sequentially by this member.
 *
 * etcd implements these services by running its client-side recipes inside the server, which loses
 * status codes. So every failure that etcd has is UNKNOWN with the original text.
 */
export class Recipe {
  readonly #api: ApiContext;
  readonly #call: UnaryCall;

  constructor(api: ApiContext, call: UnaryCall) {
    this.#api = api;
    this.#call = call;
  }

  /** Passes on the caller's lease, or grants a new one if `lease` is 0. */
  session(lease: bigint, next: (lease: bigint) => void): void {
    if (lease !== 0n) return next(lease);
    const ID = newLeaseId(this.#api);
    const body = LeaseGrantRequest.encode({ ID, TTL: SESSION_TTL_SECONDS });
    this.#propose(RequestField.LEASE_GRANT, body, () => next(ID));
  }

  /** Proposes a transaction. `revision` is the revision of its response header. */
  txn(request: TxnRequest, next: (response: TxnResponse, revision: number) => void): void {
    // A lock call may wait for a long time after its write, and must not hold a token meanwhile.
    const release = this.#api.quotas.admit(this.#call, { type: 'txn', request });
    if (release === null) return;
    this.#propose(RequestField.TXN, TxnRequest.encode(request), (body, revision) => {
      release(false);
      next(TxnResponse.decode(body), revision);
    });
  }

  deleteKey(key: Uint8Array, next: (revision: number) => void): void {
    const body = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key }));
    this.#propose(RequestField.DELETE_RANGE, body, (_body, revision) => next(revision));
  }

  /** Performs a linearizable read. `revision` is the store's revision. */
  range(request: RangeRequest, next: (response: RangeResponse, revision: number) => void): void {
    this.#call.hold(() =>
      this.#api.replica.linearizableRead(this.#api.requestTimeoutMs, (error) => {
        if (this.#call.isFinished) return;
        const refusal = error ?? this.#api.access.checkKeys(this.#call.headers, 'range', request);
        if (refusal !== null) return this.fail(refusal);
        this.#api.replica.machine.store.range(request, (result) => {
          if (this.#call.isFinished) return;
          if (!result.ok) return this.fail(result.code);
          next(RangeResponse.decode(result.body), result.revision);
        });
      }),
    );
  }

  /** Waits until no key under `prefix` is older than the caller's, which was created at `own`. */
  waitDeletes(prefix: ByteString, own: number, next: () => void): void {
    const { access, lockQueues } = this.#api;
    const request = RangeRequest.create({ ...prefixRange(prefix), countOnly: true });
    const denial = access.checkKeys(this.#call.headers, 'range', request);
    if (denial !== null) return this.fail(denial);
    this.#call.hold(() =>
      lockQueues.wait(prefix, own, (error) => {
        if (error !== null) this.fail(error);
        // The read fails if the caller has lost its permission, or this member its quorum.
        else this.range(request, next);
      }),
    );
  }

  /** Ends the call with status UNKNOWN and the error's text, as etcd does. */
  fail(code: ApiErrorCode): void {
    this.#call.end(Status.UNKNOWN, failureOf(code).message);
  }

  #propose(
    field: number,
    request: Uint8Array,
    next: (body: Uint8Array, revision: number) => void,
  ): void {
    const { requestTimeoutMs } = this.#api;
    this.#call.hold(() =>
      this.#api.proposeAsCaller(
        this.#call.headers,
        { field, body: request },
        requestTimeoutMs,
        (result) => {
          if (this.#call.isFinished) return;
          if (!result.ok) return this.fail(result.code);
          const applied = result.result;
          if (!applied.ok && applied.violation === undefined) return this.fail(applied.code);
          this.#api.settle(this.#call, result, next);
        },
      ),
    );
  }
}

/**
 * A request for the key with the lowest create revision under `prefix`, which is the head of the
 * queue.
 */
export function firstUnder(prefix: ByteString): RangeRequest {
  return RangeRequest.create({
    ...prefixRange(prefix),
    limit: 1,
    sortOrder: SortOrder.ASCEND,
    sortTarget: SortTarget.CREATE,
  });
}

/** Returns `<name>/`. The queue's keys are `<name>/<lease ID in hex>`. */
export function prefixOf(name: Uint8Array): ByteString {
  return `${toByteString(name)}/`;
}

export function keyOfLease(prefix: ByteString, lease: bigint): Uint8Array {
  return fromByteString(prefix + lease.toString(16));
}

export function createdAt(key: Uint8Array, createRevision: number): Compare {
  return Compare.create({
    result: CompareResult.EQUAL,
    target: CompareTarget.CREATE,
    key,
    targetUnion: { $case: 'createRevision', createRevision },
  });
}

export function putOp(key: Uint8Array, value: Uint8Array, lease: bigint): RequestOp {
  const requestPut = PutRequest.create({ key, value, lease });
  return { request: { $case: 'requestPut', requestPut } };
}

export function rangeOp(requestRange: RangeRequest): RequestOp {
  return { request: { $case: 'requestRange', requestRange } };
}

export function deleteOp(key: Uint8Array): RequestOp {
  const requestDeleteRange = DeleteRangeRequest.create({ key });
  return { request: { $case: 'requestDeleteRange', requestDeleteRange } };
}

/** Returns the range response at index `at`, or an empty one if that operation was not a range. */
export function rangeOf(response: TxnResponse, at: number): RangeResponse {
  const op = response.responses[at]?.response;
  return op?.$case === 'responseRange' ? op.responseRange : RangeResponse.create();
}
