/**
 * The revisions that the store skips, because writes that a recovery lost may have used them (ADR 26).
 *
 *     ... R-1  R  |  R+1 ... E-1  |  E  E+1 ...
 *      recovered  |    skipped    |  E has no changes; the next write gets E+1
 *
 * The store stays at R until it *crosses* the gap, with the next write or on request.
 *
 * Invariants: gaps are in order and do not overlap. Only the last one can be uncrossed. Neither the
 * store's revision nor its compact revision is ever a skipped one.
 */
import type { EngineReader, Revision } from '@conclave/base';
import {
  type EnginePut,
  decodeNumber,
  encodeNumber,
  readCompactions,
  versionRowsFrom,
} from './encoding/rows.js';

/** Not one of `STORE_KINDS`, because a backup stores this row unchanged. */
export const GAPS_ROW = Uint8Array.of(0x67);

export interface RevisionGap {
  /** The recovered revision. */
  readonly after: Revision;
  /** The first valid revision after the gap. */
  readonly end: Revision;
}

export class RevisionGaps {
  static readonly NONE = new RevisionGaps([]);
  readonly #gaps: readonly RevisionGap[];

  constructor(gaps: readonly RevisionGap[]) {
    this.#gaps = gaps;
  }

  get last(): RevisionGap | null {
    return this.#gaps.at(-1) ?? null;
  }

  /** Returns the first gap that ends after `revision`, or null. */
  next(revision: Revision): RevisionGap | null {
    for (const gap of this.#gaps) if (gap.end > revision) return gap;
    return null;
  }

  /** Reports whether `revision` can only have been issued by a history that was lost. */
  isSkipped(revision: Revision): boolean {
    return (this.next(revision)?.after ?? revision) < revision;
  }

  /**
   * Returns the gap that cancels a watch from `start`, or null. A watch from the first skipped
   * revision is valid, because its client has seen only the recovered one.
   */
  canceling(start: Revision): RevisionGap | null {
    const gap = this.next(start);
    return gap !== null && start > gap.after + 1 ? gap : null;
  }

  /** Returns the revision of the write that follows `revision`. */
  writeAfter(revision: Revision): Revision {
    return Math.max(revision, this.last?.end ?? 0) + 1;
  }

  /** Returns `revision`, or the recovered revision if it is skipped. */
  atOrBefore(revision: Revision): Revision {
    return Math.min(revision, this.next(revision)?.after ?? revision);
  }

  /** Returns the store's revision `writes` writes before `revision`. Use it instead of subtraction. */
  before(revision: Revision, writes = 1): Revision {
    const from = this.atOrBefore(revision);
    let result = from - writes;
    for (const { after, end } of this.#gaps.toReversed()) {
      if (result <= end && end <= from) result -= end - after;
    }
    return result;
  }

  /** Counts the writes after `from`, up to and including `to`. `from` must not be compacted. */
  writesBetween(from: Revision, to: Revision): number {
    let writes = Math.max(0, to - from);
    for (const { after, end } of this.#gaps) {
      writes -= Math.max(0, Math.min(to, end) - Math.max(from, after));
    }
    return writes;
  }

  /** Adds a gap, which replaces an uncrossed one. Gaps that are compacted are dropped. */
  with(gap: RevisionGap, compactRevision: Revision): RevisionGaps {
    const earlier = this.#gaps.filter(({ end }) => end > compactRevision && end <= gap.after);
    return new RevisionGaps([...earlier, gap]);
  }

  /** The row includes the store's revision, because no version records a crossing on request. */
  row(revision: Revision): EnginePut {
    const numbers = [revision, ...this.#gaps.flatMap(({ after, end }) => [after, end])];
    const value = new Uint8Array(8 * numbers.length);
    for (const [i, n] of numbers.entries()) value.set(encodeNumber(n), 8 * i);
    return { type: 'put', key: GAPS_ROW, value };
  }
}

export interface StoredGaps {
  readonly gaps: RevisionGaps;
  /** A lower bound on the store's revision. */
  readonly revision: Revision;
}

/** Decodes the row, which is null if it does not exist. Returns null if it is invalid. */
export function decodeGaps(value: Uint8Array | null): StoredGaps | null {
  if (value === null) return { gaps: RevisionGaps.NONE, revision: 1 };
  if (value.length % 16 !== 8) return null;
  const numberAt = (at: number): number => decodeNumber(value.subarray(at, at + 8));
  const gaps: RevisionGap[] = [];
  for (let at = 8; at < value.length; at += 16) {
    const [after, end] = [numberAt(at), numberAt(at + 8)];
    if (!((gaps.at(-1)?.end ?? 0) <= after && after < end)) return null;
    gaps.push({ after, end });
  }
  const revision = numberAt(0);
  return revision >= 1 ? { gaps: new RevisionGaps(gaps), revision } : null;
}

/**
 * Like `readCompactions`, for a file that etcd opens. etcd has no gaps, so the last one becomes a
 * compaction at its end, which makes etcd reject the same revisions and continue above them.
 */
export function readEtcdCompactions(
  reader: EngineReader,
  done: (failure: string | null, scheduled: Revision, finished: Revision) => void,
): void {
  readCompactions(reader, (failure, scheduled, finished) => {
    if (failure !== null) return done(failure, -1, -1);
    reader.get([GAPS_ROW], (getFailure, [value = null]) => {
      const stored = getFailure === null ? decodeGaps(value) : null;
      if (stored === null) return done('state: cannot read the revision gaps', -1, -1);
      const end = stored.gaps.last?.end ?? -1;
      if (end <= scheduled) return done(null, scheduled, finished);
      const hi = versionRowsFrom(Number.MAX_SAFE_INTEGER);
      reader.scan(versionRowsFrom(end), hi, 1, (scanFailure, later) => {
        if (scanFailure !== null)
          return done(`${scanFailure.code}: ${scanFailure.message}`, -1, -1);
        // Without a later version, etcd 3.4 takes its revision only from a finished compaction.
        done(null, end, later.length === 0 ? end : finished);
      });
    });
  });
}
