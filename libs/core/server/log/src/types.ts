/** The public types of this package. */
import type { DiskDone, DiskFailure, Index, Term, Verdict } from '@conclave/base';
import type { ConfState, Entry, HardState, SnapshotMeta } from '@conclave/wire';
import type { LogIdentity } from './format/segment-header.js';

export interface LogOptions extends LogIdentity {
  /** The size of a segment, 64 MiB by default. */
  readonly segmentBytes: number;
  /** The maximum size of one entry's data. */
  readonly entryBytesMax: number;
}

/** The verified state of the log after recovery. */
export interface RecoveredLog {
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** The size of the discarded torn tail, which was never acknowledged. */
  readonly tornBytes: number;
}

export type LogErrorCode =
  | 'corrupt'
  | 'shorter-than-mark'
  | 'unknown-format'
  | 'other-member'
  | 'missing'
  | 'disk';

export type OpenLogResult<L> =
  | { readonly ok: true; readonly log: L; readonly recovered: RecoveredLog }
  | { readonly ok: false; readonly code: LogErrorCode; readonly message: string };

export interface AppendRequest {
  readonly hardState: HardState | null;
  /** If the first index is at or below `lastIndex`, the log is overwritten from there. */
  readonly entries: readonly Entry[];
}

/** The result of one step of a scrub. */
export interface LogSlice {
  readonly verdict: Verdict;
  readonly bytes: number;
  /** Whether the pass is complete. The next call starts another one. */
  readonly isLast: boolean;
}

/**
 * The durable Raft log. Callbacks run asynchronously and in order. After the first failure, no
 * callback reports success, and the owner must stop the process.
 */
export interface DurableLog {
  /** cut.index + 1. */
  readonly firstIndex: Index;
  /** The last durable entry, or `cut.index` if the log is empty. */
  readonly lastIndex: Index;
  readonly hardState: HardState;
  /** The last entry that was removed from the front of the log. Its index is 0 in a new cluster. */
  readonly cut: SnapshotMeta;
  /** The bytes written in groups since the log was opened, including headers and padding. */
  readonly writtenBytes: number;
  /**
   * The last entry in or before a damaged segment, or 0. The log continues in a new segment, and is
   * intact again once the owner has cut it at this index.
   */
  readonly damagedIndex: Index;
  /** Sets the function that is notified of each lost or altered file. */
  onDamage(listener: (message: string) => void): void;
  /** Verifies the next slice, bypassing the page cache. `done` may be synchronous. Calls must not overlap. */
  scrub(done: (slice: LogSlice) => void): void;
  /** Returns the term of a durable entry or of the cut, and null for any other index. */
  term(index: Index): Term | null;
  /**
   * Returns the lowest index to which the log must be cut so that its remaining segments hold at
   * most `bytes`. The last segment always remains.
   */
  cutIndexFor(bytes: number): Index;
  /** Queues a durable write. Requests that arrive while one is in flight form the next group. */
  append(request: AppendRequest, done: (failure: DiskFailure | null) => void): void;
  /**
   * Reads and verifies durable entries in [lo, hi), up to `bytesMax` but at least one. Returns none
   * if `lo` was cut or `hi - 1` is not durable. The entries' data may share a buffer. After
   * `ECORRUPT`, the log remains usable; see `damagedIndex`.
   */
  read(
    lo: Index,
    hi: Index,
    bytesMax: number,
    done: (failure: DiskFailure | null, entries: readonly Entry[]) => void,
  ): void;
  /** Like `read`, but throws a ConclaveError on failure. Use it only during startup. */
  readSync(lo: Index, hi: Index, bytesMax: number): readonly Entry[];
  /**
   * Removes the entries up to and including `index`, and deletes the segments before it. The state
   * up to `index` must already be durable in the engine.
   */
  cutTo(index: Index, confState: ConfState, done: (failure: DiskFailure | null) => void): void;
  /**
   * Restarts the log after an installed snapshot. It durably writes the first segment of a new
   * generation, with `cut` and the last hard state, calls `publish` to record that segment in
   * `member/current`, and then switches to it. A crash before `publish` completes leaves the old
   * log, and a later one leaves the new log.
   *
   * Appends wait meanwhile, and their entries after the cut go to the new log. `done` may be called
   * before the old segments are deleted.
   */
  reset(
    cut: SnapshotMeta,
    publish: (firstSegment: number, done: DiskDone) => void,
    done: (failure: DiskFailure | null) => void,
  ): void;
  /**
   * Drives the idle seal (50 ms), the mark (100 ms) and the search for lost files (5 s). Call it
   * with the monotonic time on every poll.
   */
  tick(nowMs: number): void;
  /** Completes queued requests, seals the log, writes the mark and closes the disk. */
  close(done: (failure: DiskFailure | null) => void): void;
}
