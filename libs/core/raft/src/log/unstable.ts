/**
 * Tracks which state is durable, and the numbered appends that the replica is still writing.
 *
 * An append covers the log up to its last entry. When a conflict truncates the log at index k,
 * every append in flight covers at most k-1. This holds even if a later append restores the same
 * entry, because the conflicting write lies between the two on disk (the ABA race). Durability is
 * therefore exact without comparing terms.
 *
 * Votes and acknowledgements are attached to an append, and are sent when it is durable.
 *
 * Invariant: durableIndex <= emittedIndex <= the last index of the log.
 */
import { assert, assertLe, assertLt, type Index, type Term } from '@conclave/base';
import { type Entry, LARGE_ENTRY_BYTES, MessageType, type RaftMessage } from '@conclave/wire';
import { NO_ENTRIES } from '../message.js';
import type { RaftLog } from './raft-log.js';
import type { RaftAppend, Slot, SlotHardState } from '../types.js';

/** Maximum appends in flight. At the limit, new entries accumulate for the next append. */
export const APPENDS_IN_FLIGHT_MAX = 1024;

interface InFlightAppend {
  readonly sequence: number;
  coveredIndex: Index;
  readonly term: Term;
  readonly vote: Slot;
  /** The tick at which its oldest content was created. */
  readonly since: number;
  /** The size of its large entries. */
  readonly largeBytes: number;
  /** The same, including the earlier appends that were in flight when it was created. */
  readonly queuedLargeBytes: number;
}

const NO_MESSAGES: readonly RaftMessage[] = Object.freeze([]);

export class Unstable {
  durableIndex: Index;
  /** The durable term and vote. */
  durableTerm: Term;
  durableVote: Slot;
  #emittedIndex: Index;
  #emittedTerm: Term;
  #emittedVote: Slot;
  #emittedCommit: Index;
  #sequence = 0;
  #inFlight: InFlightAppend[] = [];
  #messages: RaftMessage[] = [];
  /** The tick of the oldest change that is not yet in an append, or -1. */
  #pendingSince = -1;
  /** The size of the large entries in flight. */
  #largeBytes = 0;

  constructor(hardState: SlotHardState, lastIndex: Index) {
    this.durableIndex = lastIndex;
    this.durableTerm = hardState.term;
    this.durableVote = hardState.vote;
    this.#emittedIndex = lastIndex;
    this.#emittedTerm = hardState.term;
    this.#emittedVote = hardState.vote;
    this.#emittedCommit = hardState.commit;
  }

  /** The last index that was returned in an append. */
  get emittedIndex(): Index {
    return this.#emittedIndex;
  }

  /** Whether no write is pending or in flight. */
  isClean(term: Term, vote: Slot, lastIndex: Index): boolean {
    return (
      this.durableTerm === term &&
      this.durableVote === vote &&
      this.durableIndex === lastIndex &&
      this.#inFlight.length === 0 &&
      this.#messages.length === 0
    );
  }

  /** Queues a message that is sent once the current state is durable. */
  addMessage(message: RaftMessage, tick: number): void {
    this.#messages.push(message);
    this.touch(tick);
  }

  /** Records that there is something to write. */
  touch(tick: number): void {
    if (this.#pendingSince < 0) this.#pendingSince = tick;
  }

  /** Records that the log was truncated from `index` on. */
  truncated(index: Index): void {
    const lastRetained = index - 1;
    if (this.durableIndex > lastRetained) this.durableIndex = lastRetained;
    if (this.#emittedIndex > lastRetained) this.#emittedIndex = lastRetained;
    for (const append of this.#inFlight)
      if (append.coveredIndex > lastRetained) append.coveredIndex = lastRetained;
    // Drop queued acknowledgements of truncated entries, which the next append will not contain.
    const isInvalid = (m: RaftMessage): boolean =>
      m.type === MessageType.APPEND_RESPONSE && !m.reject && m.index > lastRetained;
    if (this.#messages.some(isInvalid))
      this.#messages = this.#messages.filter((m) => !isInvalid(m));
  }

  /** Records that an installed snapshot replaced the durable log. */
  reset(index: Index): void {
    for (const append of this.#inFlight) append.coveredIndex = 0;
    this.durableIndex = index;
    this.#emittedIndex = index;
    this.#emittedCommit = index;
  }

  /** Returns the age in ticks of the oldest change that is not durable, or 0 if there is none. */
  age(tick: number, term: Term, vote: Slot, lastIndex: Index): number {
    const oldest = this.#inFlight[0];
    if (oldest !== undefined) return tick - oldest.since;
    // A snapshot may have replaced the entries that were still to be written.
    if (!this.hasAppend(term, vote, lastIndex)) this.#pendingSince = -1;
    return this.#pendingSince < 0 ? 0 : tick - this.#pendingSince;
  }

  /** The size of the large entries that the oldest append may be written after, or together with. */
  get largeBytes(): number {
    return Math.max(this.#largeBytes, this.#inFlight[0]?.queuedLargeBytes ?? 0);
  }

  hasAppend(term: Term, vote: Slot, lastIndex: Index): boolean {
    if (this.#inFlight.length >= APPENDS_IN_FLIGHT_MAX) return false;
    return (
      this.#messages.length > 0 ||
      this.#emittedIndex < lastIndex ||
      this.#emittedTerm !== term ||
      this.#emittedVote !== vote
    );
  }

  /** Returns the next append, or null. A new commit index alone does not cause a write. */
  takeAppend(term: Term, vote: Slot, log: RaftLog, tick: number): RaftAppend | null {
    if (!this.hasAppend(term, vote, log.lastIndex)) return null;
    const stateChanged = this.#emittedTerm !== term || this.#emittedVote !== vote;
    const hasEntries = this.#emittedIndex < log.lastIndex;
    let hardState: SlotHardState | null = null;
    if (stateChanged || (hasEntries && this.#emittedCommit !== log.commit)) {
      hardState = { term, vote, commit: log.commit };
      this.#emittedTerm = term;
      this.#emittedVote = vote;
      this.#emittedCommit = log.commit;
    }
    const entries = hasEntries
      ? log.slice(this.#emittedIndex + 1, log.lastIndex + 1, Number.MAX_SAFE_INTEGER)
      : NO_ENTRIES;
    this.#emittedIndex = log.lastIndex;
    const messages = this.#messages.length > 0 ? this.#messages : NO_MESSAGES;
    if (this.#messages.length > 0) this.#messages = [];
    const sequence = ++this.#sequence;
    const since = this.#pendingSince < 0 ? tick : this.#pendingSince;
    this.#pendingSince = -1;
    const largeBytes = sizeOfLargeEntries(entries);
    this.#largeBytes += largeBytes;
    this.#inFlight.push({
      sequence,
      coveredIndex: log.lastIndex,
      term,
      vote,
      since,
      largeBytes,
      queuedLargeBytes: this.#largeBytes,
    });
    return { sequence, hardState, entries, messages };
  }

  /** Records that all appends up to `sequence` are durable. */
  appendDone(sequence: number): void {
    assertLe(sequence, this.#sequence, 'appendDone: already returned in a Ready');
    assert(this.#inFlight.length > 0, 'appendDone: an append is in flight');
    const first = (this.#inFlight[0] as InFlightAppend).sequence;
    assertLe(first, sequence, 'appendDone: in order, each once');
    const n = sequence - first + 1;
    const done = this.#inFlight[n - 1] as InFlightAppend;
    assertLt(n - 1, this.#inFlight.length, 'appendDone: in flight');
    for (let i = 0; i < n; i++) {
      const { coveredIndex, largeBytes } = this.#inFlight[i] as InFlightAppend;
      this.#largeBytes -= largeBytes;
      if (coveredIndex > this.durableIndex) this.durableIndex = coveredIndex;
    }
    this.durableTerm = done.term;
    this.durableVote = done.vote;
    this.#inFlight.splice(0, n);
    assertLe(this.durableIndex, this.#emittedIndex, 'durable <= emitted');
  }
}

function sizeOfLargeEntries(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const { data } of entries) if (data.length > LARGE_ENTRY_BYTES) bytes += data.length;
  return bytes;
}
