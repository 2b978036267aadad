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
  type KeyValue,
  type LeaderKey,
  LockRequest,
  LockResponse,
  ProclaimRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  ResignRequest,
  TxnRequest,
  type TxnResponse,
  UnlockRequest,
} from '../generated/index.js';
import type { QueueKeys } from './queue-keys.js';
import {
  createdAt,
  deleteOp,
  keyOfLease,
  modifiedAt,
  predecessorOf,
  prefixOf,
  prefixRange,
  putOp,
  rangeOf,
  rangeOp,
} from './queue-requests.js';
import { readWaiters } from './waiters.js';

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
  readonly queueKeys: QueueKeys;
  grant(ttlSeconds: number, next: (lease: bigint) => void): void;
  txn(request: TxnRequest, next: RecipeStep<TxnResponse>): void;
  /** Runs a transaction that succeeds if it writes `key`. If the call then fails, the key is removed. */
  enqueue(key: Uint8Array, request: TxnRequest, next: RecipeStep<TxnResponse>): void;
  deleteKey(key: Uint8Array, next: (revision: number) => void): void;
  /** Performs a linearizable read. */
  range(request: RangeRequest, next: RecipeStep<RangeResponse>): void;
  /** Waits until no waiter under `prefix` is older than the caller's, which was created at `own`. After that,
   * the call no longer depends on the caller's token, which may have expired. */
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

/** Calls with the same lease compete for one key, and one of them succeeds in each round. */
const CLAIMS_MAX = 1_000;

/** How a call enters a queue. */
interface Entrance {
  readonly prefix: ByteString;
  readonly key: Uint8Array;
  /** The operations that create the key. */
  readonly create: RequestOp[];
  /** The write with which the call takes over an existing key. */
  readonly claim: RequestOp;
}

/** The caller's key in a queue. */
interface Position {
  readonly createRevision: number;
  readonly modRevision: number;
  /** The key as it was, if the call has not written it because an earlier one holds the lock with it. */
  readonly held: KeyValue | null;
  /** The response to `Entrance.create`. */
  readonly response: TxnResponse;
  readonly revision: number;
}

/**
 * Creates the key or takes it over, which disables the pending removal of an earlier call. The claim
 * requires the version that was read. Otherwise it could arrive after the client has repeated its call
 * and acquired the lock, and this call would then remove that key.
 *
 * The first key of a queue may have been reported as held, so a call that claims it never removes it.
 */
function enter(
  call: RecipeCall,
  entrance: Entrance,
  next: (at: Position) => void,
  round = 1,
): void {
  const { prefix, key, create, claim } = entrance;
  const failure = [rangeOp(RangeRequest.create({ key }))];
  const request = TxnRequest.create({ compare: [createdAt(key, 0)], success: create, failure });
  call.enqueue(key, request, (response, revision) => {
    const created = {
      createRevision: revision,
      modRevision: revision,
      held: null,
      response,
      revision,
    };
    if (response.succeeded) return next(created);
    const present = rangeOf(response, 0).kvs[0];
    if (present === undefined) return call.fail(EtcdError.SESSION_EXPIRED);
    const { createRevision, modRevision } = present;
    const found = { ...created, createRevision, modRevision };
    if (call.queueKeys.wasGranted(modRevision)) return next({ ...found, held: present });
    const claimed: RecipeStep<TxnResponse> = ({ succeeded }, at) => {
      if (succeeded) next({ ...found, modRevision: at, revision: at });
      else if (round < CLAIMS_MAX) enter(call, entrance, next, round + 1);
      else call.fail(EtcdError.TOO_MANY_REQUESTS);
    };
    readWaiters(call.range.bind(call), predecessorOf(prefix, createRevision), (waiters) => {
      const kvs = waiters ?? [];
      const stillWaits = kvs.map((older) => createdAt(older.key, older.createRevision));
      const compare = [modifiedAt(key, modRevision), ...stillWaits];
      const write = TxnRequest.create({ compare, success: [claim] });
      if (kvs.length === 0) call.txn(write, claimed);
      else call.enqueue(key, write, claimed);
    });
  });
}

/** A write that changes only the version of a key. */
function touchOp(key: Uint8Array): RequestOp {
  const requestPut = PutRequest.create({ key, ignoreValue: true, ignoreLease: true });
  return { request: { $case: 'requestPut', requestPut } };
}

/**
 * Calls `next` with the current revision once the key is first and no other call can remove it. Fails with
 * `lost` if it is gone.
 */
function awaitTurn(
  call: RecipeCall,
  { prefix, key, lost }: { prefix: ByteString; key: Uint8Array; lost: string },
  own: Pick<Position, 'createRevision' | 'modRevision'>,
  next: (revision: number) => void,
): void {
  const grant = (modRevision: number, revision: number): void => {
    call.queueKeys.granted(modRevision);
    next(revision);
  };
  call.waitDeletes(prefix, own.createRevision, () => {
    // The read fails if the caller has lost its permission, or the member its quorum.
    call.range(RangeRequest.create({ ...prefixRange(prefix), countOnly: true }), () => {
      call.range(RangeRequest.create({ key }), ({ kvs: [present] }, current) => {
        // A key that was created again is at the end of the queue.
        if (present?.createRevision !== own.createRevision) return call.fail(lost);
        if (present.modRevision === own.modRevision) return grant(own.modRevision, current);
        // Another call has claimed the key, and would remove it if that call failed.
        const compare = [createdAt(key, own.createRevision)];
        call.txn(TxnRequest.create({ compare, success: [touchOp(key)] }), ({ succeeded }, at) => {
          if (succeeded) grant(at, at);
          else call.fail(lost);
        });
      });
    });
  });
}

function lock(call: RecipeCall, body: Uint8Array): void {
  const { name, lease } = LockRequest.decode(body);
  const prefix = prefixOf(name);
  withSession(call, lease, (session) => {
    const key = keyOfLease(prefix, session);
    // A compare stops at the first key, whereas a range would count the whole queue.
    const ifEmpty = TxnRequest.create({
      compare: [{ ...createdAt(key, 0), ...prefixRange(prefix) }],
    });
    const create: RequestOp[] = [
      { request: { $case: 'requestTxn', requestTxn: ifEmpty } },
      putOp(key, EMPTY_BYTES, session),
    ];
    enter(call, { prefix, key, create, claim: touchOp(key) }, (at) => {
      const reply = (revision: number): void =>
        call.reply(revision, LockResponse.encode({ header: null, key }));
      const first = at.response.responses[0]?.response;
      if (first?.$case === 'responseTxn' && first.responseTxn.succeeded) {
        call.queueKeys.granted(at.modRevision);
        reply(at.revision);
      } else awaitTurn(call, { prefix, key, lost: EtcdError.SESSION_EXPIRED }, at, reply);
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
    const claim = putOp(key, value, session);
    enter(call, { prefix, key, create: [claim], claim }, ({ createRevision, held, ...at }) => {
      const leader: LeaderKey = { name, key, rev: createRevision, lease: session };
      const wait = (modRevision: number): void => {
        awaitTurn(
          call,
          { prefix, key, lost: EtcdError.ELECTION_NOT_LEADER },
          { createRevision, modRevision },
          () => call.reply(at.revision, CampaignResponse.encode({ header: null, leader })),
        );
      };
      // A leader that campaigns again may change its value.
      if (held === null || equalBytes(held.value, value)) wait(at.modRevision);
      else replace(call, leader, value, wait);
    });
  });
}

function proclaim(call: RecipeCall, body: Uint8Array): void {
  const { leader, value } = ProclaimRequest.decode(body);
  if (leader === null) return call.fail(EtcdError.LEADER_MISSING);
  withSession(call, leader.lease, (lease) => {
    replace(call, { ...leader, lease }, value, (revision) => {
      call.queueKeys.granted(revision);
      call.reply(revision, EMPTY_BYTES);
    });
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
