/** Runs the recipes of the Lock and Election services on this member's state. */
import { AS_ROOT, type ByteString, EMPTY_BYTES, type RequestHeaders, Status } from '@conclave/base';
import type { ProposalResult } from '@conclave/replica';
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  QueueEntry,
  type QueueKeys,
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
import type { StreamLogin } from '../auth/access.js';
import type { UnaryCall } from '../call/unary-call.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { newLeaseId } from '../lease/lease.js';

/** How long a member waits for the result of a write that may create a key, even after its call. */
const ENQUEUE_MS_MAX = 3_600_000;

export function runLocally(recipe: Recipe): UnaryMethod {
  return (api, call, body) => recipe(new LocalRecipeCall(api, call), body);
}

/** Returns 0 unless the proposal was a transaction whose comparisons were true. */
function revisionIfSucceeded(result: ProposalResult): number {
  if (!result.ok || !result.result.ok) return 0;
  const applied = result.result;
  const succeeded =
    applied.body === null
      ? applied.outcome?.choices[0] === 1
      : TxnResponse.decode(applied.body).succeeded;
  return succeeded ? applied.revision : 0;
}

export class LocalRecipeCall implements RecipeCall {
  readonly queueKeys: QueueKeys;
  readonly #api: ApiContext;
  readonly #call: UnaryCall;
  /** After the wait has begun, these name the user instead of a token. */
  #headers: RequestHeaders;
  #entry: QueueEntry | null = null;
  #hasReplied = false;
  #login: StreamLogin | null = null;

  constructor(api: ApiContext, call: UnaryCall) {
    this.#api = api;
    this.#call = call;
    this.#headers = call.headers;
    this.queueKeys = api.queueKeys;
  }

  grant(TTL: number, next: (lease: bigint) => void): void {
    const ID = newLeaseId(this.#api);
    this.#propose(RequestField.LEASE_GRANT, LeaseGrantRequest.encode({ ID, TTL }), () => next(ID));
  }

  txn(request: TxnRequest, next: RecipeStep<TxnResponse>): void {
    const release = this.#api.quotas.admit(this.#call, { type: 'txn', request });
    if (release === null) return;
    this.#propose(RequestField.TXN, TxnRequest.encode(request), (body, revision) => {
      release(false);
      next(TxnResponse.decode(body), revision);
    });
  }

  enqueue(key: Uint8Array, request: TxnRequest, next: RecipeStep<TxnResponse>): void {
    const [api, call] = [this.#api, this.#call];
    // A lock call may wait for a long time after its write, and must not hold a token meanwhile.
    const release = api.quotas.admit(call, { type: 'txn', request });
    if (release === null) return;
    const written = (this.#entry ??= this.#newEntry(key)).beginWrite();
    let isPending = true;
    const stopTimer = api.replica.after(api.requestTimeoutMs, () => {
      this.#reject('timeout');
      this.#afterEarlierWrites(
        () => isPending,
        () => {
          cancel();
          written(0);
        },
      );
    });
    const proposal = { field: RequestField.TXN, body: TxnRequest.encode(request) };
    const cancel = api.proposeAsCaller(this.#headers, proposal, ENQUEUE_MS_MAX, (result) => {
      isPending = false;
      stopTimer();
      written(revisionIfSucceeded(result));
      this.#settle(result, (body, revision) => {
        release(false);
        next(TxnResponse.decode(body), revision);
      });
    });
  }

  /**
   * A write that is still pending at `done` was lost on its way to the leader. It takes two empty
   * transactions, because after an election the first can overtake a write that is submitted again.
   */
  #afterEarlierWrites(isPending: () => boolean, done: () => void, count = 2): void {
    const { replica, requestTimeoutMs } = this.#api;
    if (!isPending()) return;
    if (count === 0) return done();
    const proposal = { field: RequestField.TXN, body: EMPTY_BYTES };
    this.#api.proposeAsCaller(this.#headers, proposal, requestTimeoutMs, ({ ok }) => {
      if (ok) return this.#afterEarlierWrites(isPending, done, count - 1);
      replica.after(replica.electionMs, () => this.#afterEarlierWrites(isPending, done));
    });
  }

  #newEntry(key: Uint8Array): QueueEntry {
    const entry = new QueueEntry(this.queueKeys, key, (request, done) =>
      this.#remove(TxnRequest.encode(request), this.#headers, done),
    );
    this.#call.onFinished(() => void (this.#hasReplied || entry.abandon()));
    return entry;
  }

  /** Continues as root if the caller's token has expired, or its permission was revoked. */
  #remove(body: Uint8Array, headers: RequestHeaders, done: () => void): void {
    const { replica, requestTimeoutMs } = this.#api;
    const proposal = { field: RequestField.TXN, body };
    this.#api.proposeAsCaller(headers, proposal, requestTimeoutMs, (result) => {
      if (!result.ok && result.code !== 'stopped' && result.code !== 'request-too-large') {
        replica.after(replica.electionMs, () => this.#remove(body, headers, done));
      } else if (result.ok && !result.result.ok && headers.metadata !== AS_ROOT) {
        this.#remove(body, { ...headers, metadata: AS_ROOT }, done);
      } else done();
    });
  }

  deleteKey(key: Uint8Array, next: (revision: number) => void): void {
    const body = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key }));
    this.#propose(RequestField.DELETE_RANGE, body, (_body, revision) => next(revision));
  }

  range(request: RangeRequest, next: RecipeStep<RangeResponse>): void {
    this.#call.hold(() =>
      this.#api.replica.linearizableRead(this.#api.requestTimeoutMs, (error) => {
        if (this.#call.isFinished) return;
        const refusal = error ?? this.#api.access.checkKeys(this.#headers, 'range', request);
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
    const denial = access.checkKeys(this.#headers, 'range', request);
    if (denial !== null) return this.#reject(denial);
    this.#login ??= access.loginOf(this.#headers);
    this.#headers = { ...this.#headers, metadata: access.credentials(this.#headers) };
    this.#call.hold(() =>
      lockQueues.wait(prefix, own, (error) => {
        const refusal = error ?? (this.#login?.hasOldPassword() ? 'bad-token' : null);
        if (refusal === null) next();
        else this.#reject(refusal);
      }),
    );
  }

  reply(revision: number, body: Uint8Array): void {
    this.#hasReplied = true;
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
        this.#headers,
        { field, body: request },
        requestTimeoutMs,
        (result) => this.#settle(result, next),
      ),
    );
  }

  #settle(result: ProposalResult, next: (body: Uint8Array, revision: number) => void): void {
    if (this.#call.isFinished) return;
    if (!result.ok) return this.#reject(result.code);
    const applied = result.result;
    if (!applied.ok && applied.violation === undefined) return this.#reject(applied.code);
    this.#api.settle(this.#call, result, next);
  }
}
