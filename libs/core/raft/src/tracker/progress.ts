/**
 * The leader's view of one peer. The state determines what may be sent to it:
 *
 *   probe      one append at a time, until the leader finds where the logs match
 *   replicate  pipelined appends, bounded by `inflights`; `next` advances optimistically
 *   snapshot   only heartbeats, until the snapshot is installed or has failed
 *
 * Invariant: match < next. In `probe` and `snapshot`, `inflights` is empty.
 */
import { assertLt, type Index, type Term } from '@conclave/base';
import type { SnapshotMeta } from '@conclave/wire';
import { Inflights } from './inflights.js';
import type { Slot } from '../types.js';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export class Progress {
  readonly slot: Slot;
  /** The highest index that is known to be durable on the peer and to match the leader's log. */
  match: Index = 0;
  /** The next entry to send. */
  next: Index;
  state: ProgressState = 'probe';
  learner: boolean;
  /** Whether a response from this peer was received since the last quorum check. */
  recentActive: boolean;
  /** Whether appends are suspended until the peer responds to an append or a heartbeat. */
  paused = false;
  readonly inflights: Inflights;
  /** The highest commit index sent in an append in this state. Avoids redundant messages. */
  sentCommit: Index = 0;
  /** The highest read context that this peer has confirmed in the current term. */
  readAck = 0;
  /** The announced snapshot, or null until the replica has chosen one. */
  snapshot: SnapshotMeta | null = null;
  /** The tick at which the snapshot was last announced. */
  snapshotTick = 0;
  /** The ID of the pending `EntriesRequest` for this peer, or 0. */
  pendingReadId = 0;
  /** The index and term of the entry before `next`, if its term had to be read from disk. */
  readIndex: Index = -1;
  readTerm: Term = 0;

  constructor(slot: Slot, next: Index, learner: boolean, inflights: Inflights) {
    this.slot = slot;
    this.next = next;
    this.learner = learner;
    this.recentActive = false;
    this.inflights = inflights;
  }

  /** Resets the progress for a new term, in which the peer's log is unknown. */
  reset(next: Index): void {
    this.match = 0;
    this.next = next;
    this.recentActive = false;
    this.readAck = 0;
    this.#enter('probe');
  }

  becomeProbe(): void {
    const installed = this.state === 'snapshot' && this.snapshot !== null ? this.snapshot.index : 0;
    this.next = Math.max(this.match, installed) + 1;
    this.#enter('probe');
  }

  becomeReplicate(): void {
    this.next = this.match + 1;
    this.#enter('replicate');
  }

  becomeSnapshot(): void {
    this.#enter('snapshot');
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.paused = false;
    this.snapshot = null;
    this.snapshotTick = 0;
    this.pendingReadId = 0;
    this.readIndex = -1;
    this.sentCommit = 0;
    this.inflights.clear();
    assertLt(this.match, this.next, 'Progress: match < next');
  }

  get isPaused(): boolean {
    return this.state === 'snapshot' || this.paused || this.pendingReadId !== 0;
  }

  /** Records a sent append. `last` is its last index, or the preceding index if it is empty. */
  sent(last: Index, count: number, bytes: number): void {
    if (this.state === 'probe') {
      this.paused = true;
      return;
    }
    if (count > 0) {
      this.next = last + 1;
      this.inflights.add(last, bytes);
    }
    this.paused = this.inflights.full;
  }

  /** Records that the peer acknowledged `index`. Returns false if the response is stale. */
  acknowledge(index: Index): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = index + 1;
    this.paused = false;
    return true;
  }

  /**
   * Records that the peer rejected the append after `rejected`, and that the logs may match at
   * `hint`. Returns false if the response is stale.
   */
  reject(rejected: Index, hint: Index): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.becomeProbe();
      return true;
    }
    if (this.state === 'snapshot' || this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.paused = false;
    this.pendingReadId = 0;
    return true;
  }
}
