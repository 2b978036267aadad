/** Runs the recipes of the Lock and Election services on this member's state. */
import { type ByteString, Status } from '@conclave/base';
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  RangeRequest,
  RangeResponse,
  type Recipe,
  type RecipeCall,
  type RecipeStep,
  RequestField,
  TxnRequest,
  TxnResponse,
  prefixRange,
} from '@conclave/wire';
import type { ApiContext, UnaryMethod } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { newLeaseId } from '../lease/lease.js';

export function runLocally(recipe: Recipe): UnaryMethod {
  return (api, call, body) => recipe(new LocalRecipeCall(api, call), body);
}

export class LocalRecipeCall implements RecipeCall {
  readonly #api: ApiContext;
  readonly #call: UnaryCall;

  constructor(api: ApiContext, call: UnaryCall) {
    this.#api = api;
    this.#call = call;
  }

  grant(TTL: number, next: (lease: bigint) => void): void {
    const ID = newLeaseId(this.#api);
    this.#propose(RequestField.LEASE_GRANT, LeaseGrantRequest.encode({ ID, TTL }), () => next(ID));
  }

  txn(request: TxnRequest, next: RecipeStep<TxnResponse>): void {
    // A lock call may wait for a long time after its write, and must not hold a token meanwhile.
    const release = this.#api.quotas.admit(this.#call, { type: 'txn', request });
    if (release === null) return;
    this.#propose(RequestField.TXN, TxnRequest.encode(request), (body, revision) => {
      release(false);
      next(TxnResponse.decode(body), revision);
    });
  }

  enqueue(key: Uint8Array, request: TxnRequest, next: RecipeStep<TxnResponse>): void {
    this.#call.onCancelled(() => {
      const body = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key }));
      const leave = { field: RequestField.DELETE_RANGE, body };
      this.#api.proposeAsCaller(this.#call.headers, leave, this.#api.requestTimeoutMs, () => {});
    });
    this.txn(request, next);
  }

  deleteKey(key: Uint8Array, next: (revision: number) => void): void {
    const body = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key }));
    this.#propose(RequestField.DELETE_RANGE, body, (_body, revision) => next(revision));
  }

  range(request: RangeRequest, next: RecipeStep<RangeResponse>): void {
    this.#call.hold(() =>
      this.#api.replica.linearizableRead(this.#api.requestTimeoutMs, (error) => {
        if (this.#call.isFinished) return;
        const refusal = error ?? this.#api.access.checkKeys(this.#call.headers, 'range', request);
        if (refusal !== null) return this.#reject(refusal);
        this.#api.replica.machine.store.range(request, (result) => {
          if (this.#call.isFinished) return;
          if (!result.ok) return this.#reject(result.code);
          next(RangeResponse.decode(result.body), result.revision);
        });
      }),
    );
  }

  waitDeletes(prefix: ByteString, own: number, next: () => void): void {
    const { access, lockQueues } = this.#api;
    const request = RangeRequest.create(prefixRange(prefix));
    const denial = access.checkKeys(this.#call.headers, 'range', request);
    if (denial !== null) return this.#reject(denial);
    this.#call.hold(() =>
      lockQueues.wait(prefix, own, (error) => (error === null ? next() : this.#reject(error))),
    );
  }

  reply(revision: number, body: Uint8Array): void {
    this.#call.reply(this.#api.encodeResponse(revision, body));
  }

  fail(text: string): void {
    this.#call.end(Status.UNKNOWN, text);
  }

  #reject(code: ApiErrorCode): void {
    this.fail(failureOf(code).message);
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
          if (!result.ok) return this.#reject(result.code);
          const applied = result.result;
          if (!applied.ok && applied.violation === undefined) return this.#reject(applied.code);
          this.#api.settle(this.#call, result, next);
        },
      ),
    );
  }
}
