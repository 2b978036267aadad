import {
  EMPTY_BYTES,
  type Index,
  NumberMap,
  type Term,
  type TraceSpan,
  assert,
  assertEq,
  assertLt,
} from '@conclave/base';
import type { ApplyResult } from '@conclave/statemachine';
import type { Entry, EntryType } from '@conclave/wire';
import { type GroupDone, NO_ORIGIN, type RequestOrigin, type ReplicaErrorCode } from '../types.js';

const SLOTS_FIRST = 1_024;

/**
 * Pending proposals by the index of their entry. These indexes are close together, so a ring buffer
 * is cheaper than a Map, which would hash and rehash.
 *
 * Invariant: a proposal with index i is in slot i modulo the ring size.
 */
class ProposalRing<T extends { readonly index: Index }> {
  size = 0;
  readonly #slotsMax: number;
  #slots: (T | null)[] = new Array<null>(SLOTS_FIRST).fill(null);

  /** `slotsMax` must be a power of two. */
  constructor(slotsMax: number) {
    this.#slotsMax = slotsMax;
  }

  get(index: Index): T | null {
    const found = this.#slots[this.#slotOf(index)] as T | null;
    return found !== null && found.index === index ? found : null;
  }

  /** Returns the displaced proposal, which has the same index or collides in a full-size ring. */
  set(proposal: T): T | null {
    const { index } = proposal;
    let at = this.#slotOf(index);
    let before = this.#slots[at] as T | null;
    while (before !== null && before.index !== index && this.#slots.length < this.#slotsMax) {
      this.#grow();
      at = this.#slotOf(index);
      before = this.#slots[at] as T | null;
    }
    this.#slots[at] = proposal;
    if (before === null) this.size++;
    return before;
  }

  delete(proposal: T): boolean {
    if (this.get(proposal.index) !== proposal) return false;
    this.#slots[this.#slotOf(proposal.index)] = null;
    this.size--;
    return true;
  }

  /** Returns the proposals in no particular order. */
  all(): T[] {
    return this.size === 0 ? [] : this.#slots.filter((proposal) => proposal !== null);
  }

  #slotOf(index: Index): number {
    return index & (this.#slots.length - 1);
  }

  #grow(): void {
    const proposals = this.all();
    this.#slots = new Array<null>(this.#slots.length * 2).fill(null);
    for (const proposal of proposals) this.#slots[this.#slotOf(proposal.index)] = proposal;
  }
}

/** Maximum pending proposals. Further ones are rejected before they reach Raft. */
const PROPOSALS_MAX = 65_536;

/** The low bits of a request ID, which are unique among the pending proposals of one member. */
const keyOf = (requestId: bigint): number => Number(BigInt.asUintN(48, requestId));

export interface PendingProposal {
  readonly requestId: bigint;
  readonly type: EntryType;
  /** Empty once applied, because the caller retains the proposal until it has responded. */
  data: Uint8Array;
  readonly startMs: number;
  readonly deadlineMs: number;
  /**
   * Whether it can be proposed again to a new leader, because the session table deduplicates it.
   */
  readonly repeatable: boolean;
  /** See `Proposal`. */
  readonly isPerishable: boolean;
  /** The term in which Raft accepted it, or 0 if it is waiting to be submitted. */
  proposedTerm: Term;
  /**
   * Whether its entry can only have `proposedTerm`, and this member will apply that entry itself if
   * it commits. If so, the first applied entry of a later term proves that the proposal is lost.
   */
  isTermBound: boolean;
  /** The index of its entry if this member appended it as the leader, otherwise 0. */
  index: Index;
  /** See `Proposal`. */
  readonly origin: RequestOrigin;
  /** Covers the time from request to response. Null if it is not traced. */
  readonly span: TraceSpan | null;
  readonly done: GroupDone;
  /** Its position in its group, which is passed to `done`. */
  readonly at: number;
}

/**
 * The pending proposals. A proposal stays in the table until its entry is applied locally or it
 * fails, times out or is cancelled. Its callback is called exactly once unless it is cancelled.
 *
 * Index and term identify an entry (thesis 3.5), so the leader finds its own proposals by index.
 * Only proposals that were forwarded or not yet accepted need the slower lookup by request ID.
 *
 * Invariants: request IDs are never reused. `#bytes` is the total size of the proposals. A proposal
 * is in `#byIndex` if its index is not 0, and in `#byRequestId` otherwise.
 */
export class ProposalTable {
  readonly #byIndex = new ProposalRing<PendingProposal>(2 * PROPOSALS_MAX);
  readonly #byRequestId = new NumberMap<PendingProposal>();
  readonly #bytesMax: number;
  #bytes = 0;

  /** Without a leader, only `bytesMax` bounds the total size. The first proposal is exempt. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get size(): number {
    return this.#byIndex.size + this.#byRequestId.size;
  }

  /** Whether `count` more proposals with a total of `bytes` would exceed a limit. */
  isFull(bytes: number, count = 1): boolean {
    const size = this.size + count;
    return size > 1 && (size > PROPOSALS_MAX || this.#bytes + bytes > this.#bytesMax);
  }

  add(proposal: PendingProposal): void {
    assert(!this.isFull(proposal.data.length), 'ProposalTable: checked by the caller');
    this.#put(proposal);
    this.#bytes += proposal.data.length;
  }

  /** Removes a proposal without calling its callback. Does nothing if it has completed. */
  cancel(proposal: PendingProposal): void {
    if (this.#remove(proposal)) proposal.span?.end('cancelled');
  }

  /** Records that a pending proposal was submitted to Raft again. */
  proposed(proposal: PendingProposal, term: Term, index: Index): void {
    const isPending = this.#take(proposal);
    proposal.proposedTerm = term;
    proposal.index = index;
    if (isPending) this.#put(proposal);
  }

  /**
   * Completes the proposal of an applied entry, if there is one, and returns its origin.
   * `requestId` is 0n if the entry has none. `term` is the current term, for the response.
   */
  applied(entry: Entry, requestId: bigint, result: ApplyResult, term: Term): RequestOrigin {
    const local = this.#byIndex.get(entry.index);
    let proposal: PendingProposal | undefined;
    if (local !== null && local.proposedTerm === entry.term) {
      assertEq(local.data.length, entry.data.length, 'ProposalTable: a local entry is unchanged');
      proposal = local;
    } else if (this.#byRequestId.size > 0 && requestId !== 0n) {
      const found = this.#byRequestId.get(keyOf(requestId));
      if (found?.requestId === requestId) proposal = found;
    }
    if (proposal === undefined) return NO_ORIGIN;
    this.#remove(proposal);
    proposal.data = EMPTY_BYTES;
    proposal.span?.end();
    proposal.done({ ok: true, result, term }, proposal.at);
    return proposal.origin;
  }

  fail(proposal: PendingProposal, code: ReplicaErrorCode): void {
    if (!this.#remove(proposal)) return;
    proposal.span?.end(code);
    proposal.done({ ok: false, code }, proposal.at);
  }

  /** Call this after applying an entry of a new term. Lost proposals wait to be submitted again. */
  termApplied(term: Term): void {
    for (const proposal of this.#all()) {
      if (proposal.isTermBound && proposal.proposedTerm < term) this.proposed(proposal, 0, 0);
    }
  }

  /** A snapshot that ends in `term` may contain the proposals up to that term, or may not. */
  snapshotInstalled(term: Term): void {
    for (const proposal of this.#all()) {
      if (proposal.proposedTerm <= term) proposal.isTermBound = false;
    }
  }

  #put(proposal: PendingProposal): void {
    if (proposal.index === 0) {
      const key = keyOf(proposal.requestId);
      assert(!this.#byRequestId.has(key), 'ProposalTable: a request id is used once');
      this.#byRequestId.set(key, proposal);
      return;
    }
    const displaced = this.#byIndex.set(proposal);
    if (displaced === null) return;
    // A proposal with the same index is from an earlier term, and its entry was overwritten.
    if (displaced.index === proposal.index)
      assertLt(
        displaced.proposedTerm,
        proposal.proposedTerm,
        'ProposalTable: an index is used once per term',
      );
    displaced.index = 0;
    this.#put(displaced);
  }

  /** Returns false if the proposal is not in the table. */
  #take(proposal: PendingProposal): boolean {
    const { index, requestId } = proposal;
    if (index === 0) return this.#byRequestId.delete(keyOf(requestId));
    return this.#byIndex.delete(proposal);
  }

  /** Like `#take`, and also releases its bytes. */
  #remove(proposal: PendingProposal): boolean {
    if (!this.#take(proposal)) return false;
    this.#bytes -= proposal.data.length;
    return true;
  }

  /** Returns a copy, because callbacks may modify the table. */
  #all(): PendingProposal[] {
    return [...this.#byIndex.all(), ...this.#byRequestId.values()];
  }

  failAll(code: ReplicaErrorCode): void {
    for (const proposal of this.#all()) this.fail(proposal, code);
  }

  /** Fails the proposals that are past their deadline, with the code that `codeOf` returns. */
  expire(nowMs: number, codeOf: (proposal: PendingProposal) => ReplicaErrorCode): void {
    for (const proposal of this.#all()) {
      if (proposal.deadlineMs <= nowMs) this.fail(proposal, codeOf(proposal));
    }
  }

  /** Visits the waiting proposals, and repeatable ones from earlier terms, oldest first. */
  forEachToPropose(term: Term, visit: (proposal: PendingProposal) => void): void {
    const due = this.#all().filter(
      ({ proposedTerm, repeatable }) => proposedTerm === 0 || (repeatable && proposedTerm < term),
    );
    for (const proposal of due.sort((a, b) => keyOf(a.requestId) - keyOf(b.requestId))) {
      visit(proposal);
    }
  }
}
