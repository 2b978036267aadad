/**
 * Writes of keys that come whole: of a gateway each under its place in a session, of a client outside
 * any.
 */
import { type Caller, NOBODY, hasInvertedRange } from '@conclave/auth';
import { type UnaryResponder, Status, type UnaryHandler, type WriteSequence } from '@conclave/base';
import {
  type GroupCancel,
  type GroupDone,
  type Origin,
  PROPOSAL_GROUP_MAX,
  type Proposal,
  type ProposalResult,
} from '@conclave/replica';
import { operationOf } from '@conclave/statemachine';
import {
  DecodeError,
  DeleteRangeRequest,
  PutRequest,
  RequestField,
  TxnRequest,
} from '@conclave/wire';
import { type ApiContext, TRIES } from '../context.js';
import { checkDelete, checkPut, checkTxn, isReadOnly, putCost, txnCost } from '../kv-check.js';
import { DirectCall, type SharedHead } from './direct-call.js';
import { goesDirectly, unreadable } from './gate.js';

/** What is checked before a write of this kind is proposed, in etcd's order. */
export interface WriteKind {
  readonly field: number;
  /**
   * `refused`: the call has ended with an error. `general`: the request is read-only or must be
   * rewritten, which the general handler does. Throws `DecodeError`.
   */
  judge(api: ApiContext, call: DirectCall, body: Uint8Array): 'write' | 'refused' | 'general';
}

function faultless(call: DirectCall, fault: Parameters<DirectCall['fail']>[0] | null) {
  if (fault === null) return 'write';
  call.fail(fault);
  return 'refused';
}

export const PUT: WriteKind = {
  field: RequestField.PUT,
  judge(api, call, body) {
    const request = PutRequest.decode(body);
    if (!api.hasRoomFor(call, putCost(request))) return 'refused';
    return faultless(call, checkPut(request));
  },
};

export const DELETE_RANGE: WriteKind = {
  field: RequestField.DELETE_RANGE,
  judge(api, call, body) {
    const request = DeleteRangeRequest.decode(body);
    if (api.access.isOn && hasInvertedRange({ type: 'delete-range', request })) return 'general';
    return faultless(call, checkDelete(request));
  },
};

export const TXN: WriteKind = {
  field: RequestField.TXN,
  judge(api, call, body) {
    const request = TxnRequest.decode(body);
    if (isReadOnly(request)) return 'general';
    if (api.access.isOn && hasInvertedRange({ type: 'txn', request })) return 'general';
    if (!api.hasRoomFor(call, txnCost(request))) return 'refused';
    return faultless(call, checkTxn(request, api.options.maxTxnOps));
  },
};

export class DirectWrites implements UnaryHandler {
  readonly kind: WriteKind;
  readonly session: bigint;
  readonly #shared: SharedHead;
  /** Proposed together once no more come with them. */
  #gathered: WriteCall[] = [];

  constructor(shared: SharedHead, kind: WriteKind, session: bigint) {
    this.#shared = shared;
    this.kind = kind;
    this.session = session;
  }

  handle(
    asker: UnaryResponder,
    ticket: number,
    message: Uint8Array,
    timeoutMs: number | null,
    place: WriteSequence | null,
  ): WriteCall | null {
    const { api } = this.#shared;
    const isPlaced = place !== null;
    if (isPlaced !== (this.session !== 0n) || !goesDirectly(this.#shared, timeoutMs)) return null;
    const call = new WriteCall(this, this.#shared, asker, ticket, message, timeoutMs, place);
    try {
      const verdict = this.kind.judge(api, call, message);
      if (verdict === 'general') return null;
      if (verdict === 'write') this.#gathered.push(call);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      call.end(Status.INTERNAL, unreadable(error));
    }
    if (this.#gathered.length === PROPOSAL_GROUP_MAX) this.flush();
    return call;
  }

  flush(): void {
    if (this.#gathered.length === 0) return;
    const calls = this.#gathered.filter((call) => !call.isFinished);
    this.#gathered = [];
    this.propose(calls);
  }

  propose(calls: readonly WriteCall[]): void {
    const { api, head } = this.#shared;
    const caller = api.access.callerOf(head);
    for (const call of calls) {
      if (typeof caller === 'string') call.fail(caller);
      else call.caller = caller;
    }
    if (typeof caller === 'string') return;
    const done: GroupDone = (result, at) => (calls[at] as WriteCall).proposed(result);
    const cancel = api.replica.proposeGroup(calls, api.requestTimeoutMs, done);
    for (let at = 0; at < calls.length; at++) (calls[at] as WriteCall).waits(cancel, at);
  }
}

/** It is the proposal as well: that is one object less for each of many. */
class WriteCall extends DirectCall implements Proposal {
  caller: Caller = NOBODY;
  readonly #writes: DirectWrites;
  #tries = TRIES;
  /** Its last try began. */
  #triedMs = this.startMs;
  #cancel: GroupCancel | null = null;
  /** Its place in the group, for `#cancel`. */
  #at = 0;

  constructor(
    writes: DirectWrites,
    shared: SharedHead,
    asker: UnaryResponder,
    ticket: number,
    body: Uint8Array,
    timeoutMs: number | null,
    place: WriteSequence | null,
  ) {
    super(shared, asker, ticket, body, timeoutMs, place);
    this.#writes = writes;
  }

  get field(): number {
    return this.#writes.kind.field;
  }

  get session(): bigint {
    return this.#writes.session;
  }

  get sequence(): number {
    return this.place === null ? 0 : this.place.sequence;
  }

  get lowestUnanswered(): number {
    return this.place === null ? 0 : this.place.lowest;
  }

  get origin(): Origin {
    const { address } = this.shared.head.peer;
    if (this.place === null || this.place.address === '') return { client: address, gateway: '' };
    return { client: this.place.address, gateway: address };
  }

  /** It is the one at this place of a group that `cancel` belongs to. */
  waits(cancel: GroupCancel, at: number): void {
    this.#cancel = cancel;
    this.#at = at;
    this.awaited = 'propose';
  }

  proposed(result: ProposalResult): void {
    const { api, head } = this.shared;
    const isOk = result.ok && result.result.ok;
    // It was applied just now.
    if (result.ok) this.entry = api.replica.appliedIndex;
    const { nowMs } = api.replica;
    api.durations.requestDone(operationOf(this.field), isOk, nowMs - this.#triedMs);
    if (this.isFinished) return;
    if (!isOk && this.#tries > 1 && api.isOutdated(head, result)) {
      this.#tries--;
      this.#triedMs = nowMs;
      this.#writes.propose([this]);
    } else this.#settle(result);
  }

  #settle(result: ProposalResult): void {
    const { api } = this.shared;
    if (!result.ok) return this.fail(result.code);
    const applied = result.result;
    if (!applied.ok) return this.fail(applied.code);
    if (applied.body === null) return this.fail('answer-dropped');
    this.reply(api.answer(applied.revision, applied.body));
  }

  protected stop(): void {
    this.#cancel?.(this.#at);
  }

  /** Counted where it waits, whether somebody waits for it or not. */
  protected count(): void {}
}
