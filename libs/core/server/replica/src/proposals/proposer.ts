import { ANONYMOUS } from '@conclave/auth';
import {
  EMPTY_BYTES,
  type Index,
  Random,
  type Term,
  type TraceSpan,
  assert,
  assertLe,
} from '@conclave/base';
import type { Applied } from '@conclave/statemachine';
import {
  type ConfChange,
  decodeConfChange,
  encodeConfChange,
  encodeInternalRaftRequest,
  type Entry,
  EntryType,
  RequestField,
} from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import { type PendingProposal, ProposalTable } from './proposal-table.js';
import {
  type Cancel,
  type GroupCancel,
  type GroupDone,
  NO_ORIGIN,
  PROPOSAL_GROUP_MAX,
  type RequestOrigin,
  type Proposal,
  type ProposalResult,
  type ReplicaErrorCode,
} from '../types.js';

/** Writes are rejected above this many committed but unapplied entries, as in etcd. */
export const APPLY_BACKLOG_MAX = 5_000;
export const REVOKE_BACKLOG_MAX = 10_000;
type Done = (result: ProposalResult) => void;
const NOTHING = (): void => undefined;

/**
 * The entry point for writes. It applies admission control, assigns request IDs, submits each group
 * to Raft in one call, queues proposals while no leader accepts them, and completes each once.
 *
 * After a leader change, submitting a proposal again could apply it twice. That is ruled out in two cases
 * (ADR 27). A gateway's session deduplicates it, so it is repeated as soon as a leader is known. Any
 * other proposal is bound to its term. Terms never decrease along the log, so once an entry of a later
 * term is applied, the proposal is provably lost. It is then repeated, unless it is perishable.
 */
export class Proposer {
  readonly #context: ReplicaContext;
  readonly #requestBytesMax: number;
  readonly #table: ProposalTable;
  readonly #ids: RequestIds;
  #appliedTerm: Term = 0;

  constructor(context: ReplicaContext) {
    const { options, clock } = context;
    this.#context = context;
    this.#requestBytesMax = options.requestBytesMax;
    this.#table = new ProposalTable(options.proposalBytesMax);
    this.#ids = new RequestIds({ ...options, wallMs: clock.wallMs() });
  }

  get size(): number {
    return this.#table.size;
  }

  nextRequestId(): bigint {
    return this.#ids.next();
  }

  propose(p: Proposal, timeoutMs: number, done: Done): Cancel {
    const isRevoke = p.field === RequestField.LEASE_REVOKE;
    return this.#proposeOne(p, timeoutMs, isRevoke ? REVOKE_BACKLOG_MAX : APPLY_BACKLOG_MAX, done);
  }

  proposeInternal(p: Proposal, timeoutMs: number, done: Done): Cancel {
    return this.#proposeOne(p, timeoutMs, Number.POSITIVE_INFINITY, done);
  }

  proposeGroup(group: readonly Proposal[], timeoutMs: number, done: GroupDone): GroupCancel {
    return this.#propose(group, timeoutMs, APPLY_BACKLOG_MAX, done);
  }

  #proposeOne(p: Proposal, timeoutMs: number, backlogMax: number, done: Done): Cancel {
    const cancel = this.#propose([p], timeoutMs, backlogMax, done);
    return () => cancel(0);
  }

  /** Checks each proposal individually, and submits the accepted ones to Raft together. */
  #propose(
    group: readonly Proposal[],
    timeoutMs: number,
    backlogMax: number,
    done: GroupDone,
  ): GroupCancel {
    assertLe(group.length, PROPOSAL_GROUP_MAX, 'Proposer: the group size is bounded');
    const startMs = this.#context.replica.nowMs;
    const accepted: PendingProposal[] = [];
    let bytes = 0;
    for (let at = 0; at < group.length; at++) {
      const p = group[at] as Proposal;
      const requestId = this.#ids.next();
      const span = p.trace ? p.trace.child('propose') : null;
      const data = this.#encode(p, requestId, span);
      const error = this.#admissionError(data, backlogMax, bytes, accepted.length);
      if (error !== null) {
        this.#reject(error, span, done, at);
        continue;
      }
      bytes += data.length;
      accepted.push({
        requestId,
        type: EntryType.NORMAL,
        data,
        startMs,
        deadlineMs: startMs + timeoutMs,
        // If a client's session were evicted in between, the error would claim that nothing was applied.
        repeatable: p.session !== 0n && !p.client,
        isPerishable: p.isPerishable === true,
        proposedTerm: 0,
        isTermBound: false,
        index: 0,
        origin: p.origin ?? NO_ORIGIN,
        span,
        done,
        at,
      });
    }
    this.#accept(accepted);
    return (at) => {
      const one = accepted.find((pending) => pending.at === at);
      if (one !== undefined) this.#table.cancel(one);
    };
  }

  #encode(p: Proposal, requestId: bigint, span: TraceSpan | null): Uint8Array {
    const caller = p.caller ?? ANONYMOUS;
    const header = {
      ID: requestId,
      username: caller.username,
      authRevision: caller.revision,
      sessionStartMs: p.client?.sessionStartMs ?? 0,
      memberStartMs: p.client?.memberStartMs ?? 0,
      checksum: p.client?.checksum ?? 0,
      session: p.session,
      sequence: p.sequence,
      lowestUnanswered: p.lowestUnanswered,
      trace: span === null ? EMPTY_BYTES : span.contextBytes(),
    };
    const data = encodeInternalRaftRequest(header, p.field, p.body);
    if (span === null || data.length <= this.#requestBytesMax) return data;
    // Drop the trace context if it pushes the request over the size limit.
    header.trace = EMPTY_BYTES;
    return encodeInternalRaftRequest(header, p.field, p.body);
  }

  proposeConfChange(change: ConfChange, requestId: bigint, timeoutMs: number, done: Done): Cancel {
    const data = encodeConfChange(change);
    const error = this.#admissionError(data, APPLY_BACKLOG_MAX);
    if (error !== null) {
      this.#reject(error, null, done, 0);
      return NOTHING;
    }
    const startMs = this.#context.replica.nowMs;
    const pending: PendingProposal = {
      requestId,
      type: EntryType.CONF_CHANGE,
      data,
      startMs,
      deadlineMs: startMs + timeoutMs,
      repeatable: false,
      isPerishable: true,
      proposedTerm: 0,
      isTermBound: false,
      index: 0,
      origin: NO_ORIGIN,
      span: null,
      done,
      at: 0,
    };
    this.#accept([pending]);
    return () => this.#table.cancel(pending);
  }

  /** See `ProposalTable.applied`. */
  applied(entry: Entry, { requestId, result }: Applied, term: Term): RequestOrigin {
    const origin =
      requestId === 0n ? NO_ORIGIN : this.#table.applied(entry, requestId, result, term);
    if (entry.term > this.#appliedTerm) {
      this.#appliedTerm = entry.term;
      this.#table.termApplied(entry.term);
      this.proposeWaiting();
    }
    return origin;
  }

  /** `term` is that of the snapshot's last entry. */
  snapshotInstalled(term: Term): void {
    this.#table.snapshotInstalled(term);
  }

  failAll(code: ReplicaErrorCode): void {
    this.#table.failAll(code);
  }

  /** `reasonOf` explains the timeout of a proposal that Raft accepted, given its start time. */
  expire(nowMs: number, reasonOf: (startMs: number) => ReplicaErrorCode): void {
    this.#table.expire(nowMs, (pending) => {
      this.#countFailure();
      return pending.proposedTerm === 0 ? 'deadline' : reasonOf(pending.startMs);
    });
  }

  /**
   * Submits the proposals that no leader has accepted, and those that a previous one may have lost.
   */
  proposeWaiting(): void {
    if (!this.#context.replica.reachesLeader) return;
    this.#table.forEachToPropose(this.#context.raft.term, (pending) => this.#resubmit(pending));
  }

  /** Submits the group. If it is too large as a whole, submits its proposals one by one. */
  #accept(group: readonly PendingProposal[]): void {
    if (group.length === 0) return;
    const first = this.#submit(group);
    if (first === null && group.length > 1) {
      for (const one of group) this.#accept([one]);
      return;
    }
    for (let i = 0; i < group.length; i++) {
      const one = group[i] as PendingProposal;
      if (first === null) {
        this.#reject('too-many-requests', one.span, one.done, one.at);
        continue;
      }
      if (first >= 0) one.proposedTerm = this.#context.raft.term;
      if (first > 0) one.index = first + i;
      this.#table.add(one);
    }
    this.#context.replica.wake();
  }

  /**
   * `bytes` and `count` cover the earlier proposals of the group, which are not in the table yet.
   */
  #admissionError(
    data: Uint8Array,
    backlogMax: number,
    bytes = 0,
    count = 0,
  ): ReplicaErrorCode | null {
    const { raft, machine, replica } = this.#context;
    if (replica.isStopped) return 'stopped';
    if (raft.commit - machine.appliedIndex > backlogMax) return 'too-many-requests';
    if (this.#table.isFull(bytes + data.length, count + 1)) return 'too-many-requests';
    if (data.length > this.#requestBytesMax) return 'request-too-large';
    return null;
  }

  #reject(code: ReplicaErrorCode, span: TraceSpan | null, done: GroupDone, at: number): void {
    this.#countFailure();
    span?.end(code);
    done({ ok: false, code }, at);
  }

  #countFailure(): void {
    this.#context.probe.count('etcd_server_proposals_failed_total');
  }

  #resubmit(pending: PendingProposal): void {
    if (pending.isPerishable) return this.#table.fail(pending, 'dropped');
    const index = this.#submit([pending]);
    if (index === null) {
      // "Too many requests" promises that nothing was done, so it is wrong if a leader has accepted
      // it.
      if (pending.proposedTerm !== 0) return;
      this.#countFailure();
      this.#table.fail(pending, 'too-many-requests');
    } else if (index >= 0) {
      this.#table.proposed(pending, this.#context.raft.term, index);
      this.#context.replica.wake();
    }
  }

  /**
   * Submits one configuration change or a group of normal entries. Returns the index of the first
   * entry, 0 if they were forwarded, -1 if they must be retried later, or null if too many bytes
   * are uncommitted.
   */
  #submit(group: readonly PendingProposal[]): Index | null {
    const { raft, slots, replica } = this.#context;
    if (!replica.reachesLeader) return -1;
    const { type, data } = group[0] as PendingProposal;
    const result =
      type === EntryType.CONF_CHANGE
        ? raft.proposeConfChange(data, slots.toSlotChange(decodeConfChange(data)), true)
        : raft.propose(group, true);
    if (!result.ok) return result.code === 'uncommitted-limit' ? null : -1;
    // A copy of a repeatable proposal from an earlier term may still exist.
    for (const one of group) one.isTermBound = !one.repeatable;
    return result.index;
  }
}

const LOW_MAX = 0x1_0000_0000_0000;

/** The values that distinguish one run of a member from all other runs and members. */
export interface RequestIdSeed {
  readonly memberId: bigint;
  readonly incarnation: bigint;
  /** A random value that is chosen at every start. */
  readonly seed: number;
  readonly wallMs: number;
}

/**
 * Generates request IDs that are unique in the cluster: 16 bits of the member ID, and a 48-bit
 * counter with a random start. An entry from an earlier run with the same ID would complete the
 * wrong proposal. Unlike etcd's IDs, these therefore do not rely on the clock, which may be set
 * back. The ranges of two runs overlap with a probability of at most 2^-32.
 */
export class RequestIds {
  readonly #prefix: bigint;
  #low: number;

  constructor({ memberId, incarnation, seed, wallMs }: RequestIdSeed) {
    assert(Number.isSafeInteger(seed), 'RequestIds: the seed is an integer');
    this.#prefix = (memberId & 0xffffn) << 48n;
    const time = BigInt(Math.floor(wallMs));
    let mixed = seed;
    for (const part of [memberId, incarnation, time]) {
      mixed = new Random(mixed).uint32() ^ fold(part);
    }
    const random = new Random(mixed);
    this.#low = random.uint32() * 0x1_0000 + random.below(0x1_0000);
  }

  /** Never returns 0n. */
  next(): bigint {
    this.#low = this.#low + 1 < LOW_MAX ? this.#low + 1 : 1;
    return this.#prefix | BigInt(this.#low);
  }
}

function fold(bits64: bigint): number {
  return Number(bits64 & 0xffff_ffffn) ^ Number((bits64 >> 32n) & 0xffff_ffffn);
}
