/**
 * The writes of the Lock and Election services, as sequences of KV operations. A member runs them on its
 * own state, and a gateway over calls that it can retry.
 *
 * Each waiter puts the key `<name>/<lease>`, and the key with the lowest create revision holds the lock.
 * An election is such a queue, with a value that the leader can change.
 */
import { type ByteString, EMPTY_BYTES, equalBytes } from '@conclave/base';
import { EtcdError } from '../etcd-errors.js';
import {
  CampaignRequest,
  CampaignResponse,
  type LeaderKey,
  LockRequest,
  LockResponse,
  ProclaimRequest,
  RangeRequest,
  type RangeResponse,
  ResignRequest,
  TxnRequest,
  type TxnResponse,
  UnlockRequest,
} from '../generated/index.js';
import {
  createdAt,
  deleteOp,
  keyOfLease,
  prefixOf,
  prefixRange,
  putOp,
  rangeOf,
  rangeOp,
} from './queue-requests.js';

/** `revision` is that of the response's header. */
export type RecipeStep<Response> = (response: Response, revision: number) => void;

/**
 * The call for which a recipe runs. Operations have the caller's permissions. If one fails, or the call
 * is cancelled, `next` does not run.
 *
 * etcd implements these services by running its client-side recipes inside the server, which loses
 * status codes. So every failure that etcd has is UNKNOWN with the original text.
 */
export interface RecipeCall {
  grant(ttlSeconds: number, next: (lease: bigint) => void): void;
  txn(request: TxnRequest, next: RecipeStep<TxnResponse>): void;
  /** Runs a transaction that succeeds if it creates `key`. Cancelling the call removes the key. */
  enqueue(key: Uint8Array, request: TxnRequest, next: RecipeStep<TxnResponse>): void;
  deleteKey(key: Uint8Array, next: (revision: number) => void): void;
  /** Performs a linearizable read. */
  range(request: RangeRequest, next: RecipeStep<RangeResponse>): void;
  /** Waits until no key under `prefix` is older than the caller's, which was created at `own`. */
  waitDeletes(prefix: ByteString, own: number, next: () => void): void;
  /** `body` is the response without its header. */
  reply(revision: number, body: Uint8Array): void;
  /** Ends the call with status UNKNOWN. */
  fail(text: string): void;
}

/** Throws `DecodeError`, before any operation, if the request is malformed. */
export type Recipe = (call: RecipeCall, body: Uint8Array) => void;

/** The TTL of the lease that is granted if the caller passes none. Nothing renews it. */
const SESSION_TTL_SECONDS = 60;

function withSession(call: RecipeCall, lease: bigint, next: (lease: bigint) => void): void {
  if (lease === 0n) call.grant(SESSION_TTL_SECONDS, next);
  else next(lease);
}

function awaitTurn(call: RecipeCall, prefix: ByteString, own: number, next: () => void): void {
  call.waitDeletes(prefix, own, () => {
    // The read fails if the caller has lost its permission, or the member its quorum.
    call.range(RangeRequest.create({ ...prefixRange(prefix), countOnly: true }), next);
  });
}

function lock(call: RecipeCall, body: Uint8Array): void {
  const { name, lease } = LockRequest.decode(body);
  const prefix = prefixOf(name);
  withSession(call, lease, (session) => {
    const key = keyOfLease(prefix, session);
    const acquired = LockResponse.encode({ header: null, key });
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
    call.enqueue(key, acquire, (response, revision) => {
      const own = response.succeeded ? revision : rangeOf(response, 0).kvs[0]?.createRevision;
      if (own === undefined) return call.fail(EtcdError.SESSION_EXPIRED);
      const first = response.responses[0]?.response;
      const wasEmpty = first?.$case === 'responseTxn' && first.responseTxn.succeeded;
      if (wasEmpty) return call.reply(revision, acquired);
      awaitTurn(call, prefix, own, () => {
        // The caller holds the lock if its own key still exists. A key that was created again is at
        // the end of the queue.
        call.range(RangeRequest.create({ key }), ({ kvs }, current) => {
          if (kvs[0]?.createRevision === own) call.reply(current, acquired);
          else call.fail(EtcdError.SESSION_EXPIRED);
        });
      });
    });
  });
}

function unlock(call: RecipeCall, body: Uint8Array): void {
  const { key } = UnlockRequest.decode(body);
  if (key.length === 0) return call.fail(EtcdError.EMPTY_KEY);
  call.deleteKey(key, (revision) => call.reply(revision, EMPTY_BYTES));
}

function campaign(call: RecipeCall, body: Uint8Array): void {
  const { name, lease, value } = CampaignRequest.decode(body);
  const prefix = prefixOf(name);
  withSession(call, lease, (session) => {
    const key = keyOfLease(prefix, session);
    const enter = TxnRequest.create({
      compare: [createdAt(key, 0)],
      success: [putOp(key, value, session)],
      failure: [rangeOp(RangeRequest.create({ key }))],
    });
    call.enqueue(key, enter, (response, revision) => {
      const present = rangeOf(response, 0).kvs[0];
      const rev = response.succeeded ? revision : present?.createRevision;
      if (rev === undefined) return call.fail(EtcdError.ELECTION_NOT_LEADER);
      const leader: LeaderKey = { name, key, rev, lease: session };
      const wait = (): void => {
        awaitTurn(call, prefix, rev, () => {
          call.reply(revision, CampaignResponse.encode({ header: null, leader }));
        });
      };
      // If the key already exists with another value, update it.
      if (present === undefined || equalBytes(present.value, value)) wait();
      else replace(call, leader, value, wait);
    });
  });
}

function proclaim(call: RecipeCall, body: Uint8Array): void {
  const { leader, value } = ProclaimRequest.decode(body);
  if (leader === null) return call.fail(EtcdError.LEADER_MISSING);
  withSession(call, leader.lease, (lease) => {
    replace(call, { ...leader, lease }, value, (revision) => call.reply(revision, EMPTY_BYTES));
  });
}

/** Updates the leader's value if it is still the leader. */
function replace(
  call: RecipeCall,
  { key, rev, lease }: LeaderKey,
  value: Uint8Array,
  next: (revision: number) => void,
): void {
  if (key.length === 0) return call.fail(EtcdError.EMPTY_KEY);
  const request = TxnRequest.create({
    compare: [createdAt(key, rev)],
    success: [putOp(key, value, lease)],
  });
  call.txn(request, (response, revision) => {
    if (response.succeeded) next(revision);
    else call.fail(EtcdError.ELECTION_NOT_LEADER);
  });
}

/** Also succeeds if another candidate has become the leader. */
function resign(call: RecipeCall, body: Uint8Array): void {
  const { leader } = ResignRequest.decode(body);
  if (leader === null) return call.fail(EtcdError.LEADER_MISSING);
  const { key, rev, lease } = leader;
  if (key.length === 0) return call.fail(EtcdError.EMPTY_KEY);
  withSession(call, lease, () => {
    const request = TxnRequest.create({ compare: [createdAt(key, rev)], success: [deleteOp(key)] });
    call.txn(request, (_response, revision) => call.reply(revision, EMPTY_BYTES));
  });
}

export const Recipes = { lock, unlock, campaign, proclaim, resign } as const;
