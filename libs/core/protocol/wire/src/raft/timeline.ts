/** The positions that members exchange to detect that their timelines have forked (ADR 23). */
import type { Index, Term } from '@conclave/base';
import type { ByteReader } from '../format/byte-reader.js';
import type { ByteWriter } from '../format/byte-writer.js';

/** The ID of an entry's epoch, or null if it is unknown. Before the first epoch, it is provisional or 0. */
export type EpochId = number | null;

/** The IDs of epochs are below this number. */
export const PROVISIONAL_ID_MIN = 2 ** 52;

/** Reports whether two IDs for the same index prove that the entries differ. */
export function areOtherEpochs(a: EpochId, b: EpochId): boolean {
  if (a === null || b === null || a === b) return false;
  return Math.min(a, b) > 0 || Math.max(a, b) < PROVISIONAL_ID_MIN;
}

export interface TimelinePosition {
  readonly index: Index;
  /** 0 if it is unknown. */
  readonly term: Term;
  readonly id: EpochId;
}

/** Accompanies every Raft message, and the handshake of a member. */
export interface TimelineStamp {
  /** The sender's last committed entry. */
  readonly committed: TimelinePosition;
  /** The epoch of the entry up to which the message claims that both logs match. */
  readonly matchId: EpochId;
  /** The sender has found that the receiver's timeline has forked from its own. */
  readonly isForked: boolean;
}

export const STAMP_BYTES_MAX = 4 * 8 + 1;

export function putStamp({ committed, matchId, isForked }: TimelineStamp, w: ByteWriter): void {
  w.number(committed.index);
  w.number(committed.term);
  putEpochId(committed.id, w);
  putEpochId(matchId, w);
  w.bool(isForked);
}

export function readStamp(r: ByteReader): TimelineStamp {
  const committed = { index: r.number(), term: r.number(), id: readEpochId(r) };
  return { committed, matchId: readEpochId(r), isForked: r.bool() };
}

function putEpochId(id: EpochId, w: ByteWriter): void {
  w.number(id === null ? 0 : id + 1);
}

function readEpochId(r: ByteReader): EpochId {
  const value = r.number();
  return value === 0 ? null : value - 1;
}

/** The end of a member's applied timeline, for processes that have no log to compare it with. */
export interface TimelineSummary {
  /** The ID of the first epoch, or 0 before it. */
  readonly origin: number;
  readonly appliedIndex: Index;
  /** The newest epochs, oldest first. */
  readonly epochs: readonly { readonly index: Index; readonly id: number }[];
}

export const SUMMARY_EPOCHS_MAX = 16;

export function putSummary({ origin, appliedIndex, epochs }: TimelineSummary, w: ByteWriter): void {
  w.number(origin);
  w.number(appliedIndex);
  w.number(epochs.length);
  for (const { index, id } of epochs) {
    w.number(index);
    w.number(id);
  }
}

export function readSummary(r: ByteReader): TimelineSummary {
  const origin = r.number();
  const appliedIndex = r.number();
  const length = r.count(SUMMARY_EPOCHS_MAX, 2);
  const epochs = Array.from({ length }, () => ({ index: r.number(), id: r.number() }));
  return { origin, appliedIndex, epochs };
}
