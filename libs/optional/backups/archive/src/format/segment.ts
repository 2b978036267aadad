/**
 * A segment: consecutive committed log entries, and marks that describe the state after some of
 * them.
 *
 *     format(1)  previous name  first index  entry count  mark count
 *     marks      index, revision and time as differences, has checksum(1), [checksum(4)]
 *     entries    term, type(1), data
 *
 * Numbers and lengths are varints.
 */
import type { Index, Revision } from '@conclave/base';
import { ByteReader, ByteWriter, DecodeError, type Entry, type EntryType } from '@conclave/wire';
import { ARCHIVE_FORMAT } from './records.js';

/**
 * The state after the entry at `index`. A member records one mark per millisecond. If it applied
 * the entries before a restart, or has a long backlog, its marks are further apart.
 */
export interface Mark {
  readonly index: Index;
  /** Exact if there is a checksum, and otherwise a lower bound. */
  readonly revision: Revision;
  /**
   * Unix time. No entry up to `index` was applied later. Without a checksum, the entries of this mark
   * and of the next marks with the same time may have been applied at any time since the previous mark.
   */
  readonly timeMs: number;
  /**
   * The increase of the store's `writeChecksum` since the previous mark or the start of the
   * segment, or null if it is unknown.
   */
  readonly checksum: number | null;
}

export interface Segment {
  /** The name of the preceding segment, so that it can be reported if it is missing. May be empty. */
  readonly previous: string;
  /** At least one. */
  readonly entries: readonly Entry[];
  /** In index order, and no field decreases. The last mark is for the last entry. */
  readonly marks: readonly Mark[];
}

const NAME_BYTES_MAX = 1_024;
const ENTRY_HEADER_BYTES_MAX = 16;

/** Encodes a run of entries. A segment is its header followed by any number of such runs. */
export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  let bytes = 0;
  for (const { data } of entries) bytes += ENTRY_HEADER_BYTES_MAX + data.length;
  const writer = new ByteWriter(bytes);
  for (const { term, type, data } of entries) {
    writer.number(term);
    writer.u8(type);
    writer.bytes(data);
  }
  return writer.finish();
}

export function encodeSegmentHeader(
  previous: string,
  firstIndex: Index,
  marks: readonly Mark[],
): Uint8Array {
  const writer = new ByteWriter(256 + 12 * marks.length);
  let before = markBefore(firstIndex);
  writer.u8(ARCHIVE_FORMAT);
  writer.string(previous);
  writer.number(firstIndex);
  writer.number((marks.at(-1) ?? before).index - before.index);
  writer.number(marks.length);
  for (const mark of marks) {
    writer.number(mark.index - before.index);
    writer.number(mark.revision - before.revision);
    writer.number(mark.timeMs - before.timeMs);
    writer.bool(mark.checksum !== null);
    if (mark.checksum !== null) writer.u32(mark.checksum);
    before = mark;
  }
  return writer.finish();
}

/** Returns an error message for invalid input. The entries are views of `bytes`. */
export function decodeSegment(bytes: Uint8Array): Segment | string {
  try {
    return readSegment(new ByteReader(bytes, 'segment'));
  } catch (error) {
    if (error instanceof DecodeError) return error.message;
    throw error;
  }
}

function readSegment(reader: ByteReader): Segment {
  reader.format(ARCHIVE_FORMAT);
  const previous = reader.string(NAME_BYTES_MAX);
  const firstIndex = reader.number();
  const count = reader.count(reader.remaining, 3);
  const marks: Mark[] = [];
  let mark = markBefore(firstIndex);
  for (let left = reader.count(count, 4); left > 0; left--) {
    mark = {
      index: mark.index + reader.number(),
      revision: mark.revision + reader.number(),
      timeMs: mark.timeMs + reader.number(),
      checksum: reader.bool() ? reader.u32() : null,
    };
    marks.push(mark);
  }
  if (count === 0 || mark.index !== firstIndex + count - 1) reader.fail('no final mark');
  const entries: Entry[] = [];
  for (let index = firstIndex; index <= mark.index; index++) {
    const term = reader.number();
    const type = reader.u8Below(2, 'entry type') as EntryType;
    entries.push({ term, index, type, data: reader.view(reader.remaining) });
  }
  reader.finish();
  return { previous, entries, marks };
}

function markBefore(firstIndex: Index): Mark {
  return { index: firstIndex - 1, revision: 0, timeMs: 0, checksum: null };
}

export interface ReplayedState {
  readonly appliedIndex: Index;
  readonly store: { readonly revision: Revision; readonly writeChecksum: number };
}

/**
 * Verifies that replaying a segment writes the same revisions and records as the cluster did.
 * Create it before the first entry of the segment that the state machine has yet to apply.
 */
export class SegmentCheck {
  readonly #marks: readonly Mark[];
  readonly #machine: ReplayedState;
  #next: number;
  /** The store's checksum at the previous mark. Null if the replay started after that mark. */
  #base: number | null;

  constructor({ entries, marks }: Segment, machine: ReplayedState) {
    this.#marks = marks;
    this.#machine = machine;
    this.#next = marks.findIndex(({ index }) => index > machine.appliedIndex);
    const start = marks[this.#next - 1]?.index ?? (entries[0]?.index ?? 0) - 1;
    this.#base = start === machine.appliedIndex ? machine.store.writeChecksum : null;
  }

  /** Call this after each entry. Returns an error message, or null. */
  applied(): string | null {
    const { appliedIndex, store } = this.#machine;
    const mark = this.#marks[this.#next];
    if (mark?.index !== appliedIndex) return null;
    const base = this.#base;
    this.#base = store.writeChecksum;
    this.#next++;
    if (
      mark.checksum === null ? store.revision < mark.revision : store.revision !== mark.revision
    ) {
      return `entry ${appliedIndex} leads to revision ${store.revision}, but the cluster was at ${mark.revision}`;
    }
    if (mark.checksum === null || base === null) return null;
    const checksum = (store.writeChecksum - base) >>> 0;
    if (checksum === mark.checksum) return null;
    return `the changes up to revision ${mark.revision} have checksum ${checksum}, but the cluster recorded ${mark.checksum}`;
  }
}
