/** The requests in the log's queue, and the invariants that each new request must satisfy. */
import {
  assert,
  assertEq,
  assertLe,
  type DiskDone,
  type DiskFailure,
  type Index,
  type Term,
} from '@conclave/base';
import type { Entry, HardState, SnapshotMeta } from '@conclave/wire';
import type { Segment } from './entry-index.js';
import { cutRecordBytes, entryRecordBytes, HARD_STATE_RECORD_BYTES } from './group-builder.js';

export type RequestDone = (failure: DiskFailure | null) => void;
export type PublishSegment = (firstSegment: number, done: DiskDone) => void;

export interface QueuedAppend {
  readonly type: 'append';
  readonly hardState: HardState | null;
  /** Shortened if a reset has meanwhile moved the cut past its first entries. */
  entries: readonly Entry[];
  readonly done: RequestDone;
}

export interface QueuedCut {
  readonly type: 'cut';
  readonly cut: SnapshotMeta;
  readonly done: RequestDone;
}

export interface QueuedReset {
  readonly type: 'reset';
  readonly cut: SnapshotMeta;
  readonly publish: PublishSegment;
  readonly done: RequestDone;
}

/** The group being written, and the state that the log has once it is durable. */
export interface GroupInFlight {
  readonly requests: readonly (QueuedAppend | QueuedCut)[];
  /** The new segment, if this group is its first. */
  readonly segment: Segment | null;
  readonly group: number;
  readonly end: number;
  readonly chain: number;
  /** The write to perform. */
  readonly file: string;
  readonly offset: number;
  readonly chunks: Uint8Array[];
}

/**
 * The end of the log as it will be once all queued requests are durable. Recovery rejects a log
 * that violates these invariants, so they are asserted before anything is written.
 */
export class QueuedTail {
  #index: Index;
  #term: Term;
  #hardState: HardState;
  #cut: Index;
  /**
   * Resets that are queued or in flight. Meanwhile, late appends from before the cut are tolerated.
   */
  #resets = 0;
  readonly #entryBytesMax: number;

  constructor(index: Index, term: Term, hardState: HardState, cut: Index, entryBytesMax: number) {
    this.#index = index;
    this.#term = term;
    this.#hardState = hardState;
    this.#cut = cut;
    this.#entryBytesMax = entryBytesMax;
  }

  append(entries: readonly Entry[], hardState: HardState | null): void {
    if (entries.length > 0) this.#entries(entries);
    if (hardState === null) return;
    assertLe(this.#hardState.term, hardState.term, 'the term of the log never decreases');
    if (this.#resets === 0) assertLe(hardState.commit, this.#index, 'commit is within the log');
    this.#hardState = withCommitAtLeast(hardState, Math.max(this.#cut, this.#hardState.commit));
  }

  cut(index: Index): void {
    assert(index > this.#cut, 'the cut increases');
    this.#cut = index;
    this.#hardState = withCommitAtLeast(this.#hardState, index);
  }

  reset(cut: SnapshotMeta): void {
    this.cut(cut.index);
    this.#resets++;
    this.#index = cut.index;
    this.#term = cut.term;
  }

  resetDone(): void {
    this.#resets--;
  }

  #entries(entries: readonly Entry[]): void {
    const first = entries[0] as Entry;
    let term = 0;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i] as Entry;
      assertEq(entry.index, first.index + i, 'appended entries are contiguous');
      assertLe(term, entry.term, 'terms of appended entries never decrease');
      assertLe(entry.data.length, this.#entryBytesMax, 'entry is within its bound');
      term = entry.term;
    }
    const last = first.index + entries.length - 1;
    if (this.#resets > 0 && last <= this.#index) return;
    assertLe(first.index, this.#index + 1, 'append leaves no gap');
    if (this.#resets === 0) {
      assert(first.index > this.#cut, 'append follows the cut');
      const fresh = first.index > this.#index;
      assert(fresh || first.index > this.#hardState.commit, 'nothing committed is overwritten');
      if (fresh) assertLe(this.#term, first.term, 'terms of the log never decrease');
    }
    this.#index = last;
    this.#term = term;
  }
}

/** Returns the size of the request's records. Also drops its entries up to `cutIndex`. */
export function bodyBytes(request: QueuedAppend | QueuedCut, cutIndex: Index): number {
  if (request.type === 'cut') return cutRecordBytes(request.cut);
  let bytes = request.hardState === null ? 0 : HARD_STATE_RECORD_BYTES;
  const first = request.entries[0];
  if (first !== undefined && first.index <= cutIndex) {
    request.entries = request.entries.filter((entry) => entry.index > cutIndex);
  }
  for (const entry of request.entries) bytes += entryRecordBytes(entry);
  return bytes;
}

/** Raises the commit index to `index`, because all entries up to the cut are committed. */
export function withCommitAtLeast(hardState: HardState, index: Index): HardState {
  if (hardState.commit >= index) return hardState;
  return { term: hardState.term, vote: hardState.vote, commit: index };
}
