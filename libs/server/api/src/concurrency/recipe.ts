/**
 * The building blocks of the Lock and Election services: transactions, reads and waits for
 * deletions, run sequentially by this member.
 *
 * etcd implements these services by running its client-side recipes inside the server, which loses
 * status codes. So every failure that etcd has is UNKNOWN with the original text.
 */
import { type ByteString, Status, fromByteString, toByteString } from '@conclave/base';
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RequestField,
  RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { newLeaseId } from '../lease/lease.js';
import type { UnaryCall } from '../call/unary-call.js';
import { prefixRange } from './internal-watch.js';

/** The TTL of the lease that is granted if the caller passes none. Nothing renews it. */
const SESSION_TTL_SECONDS = 60;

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
