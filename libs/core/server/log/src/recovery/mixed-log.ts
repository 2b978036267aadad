/**
 * Reads a log directory over which an older copy of itself was written. The copy replaces the mark,
 * the segment that was active, and the preallocated segment after it. Later segments survive:
 *
 *     1 2 3 | 4     | 7 8 9 | 10
 *     copy  | zeros | later | preallocated        the mark refers to segment 3
 *
 * The old mark distinguishes this from a lost or zeroed segment, where the mark refers to the end of
 * the log. Existing files are never modified.
 */
import type { Index, LogDisk } from '@conclave/base';
import type { HardState, SnapshotMeta } from '@conclave/wire';
import { groupSalt } from '../format/group.js';
import type { LogMark } from '../format/mark.js';
import { type LogIdentity, SEGMENT_HEADER_BYTES, segmentName } from '../format/segment-header.js';
import { writeGeneration } from './new-generation.js';
import { LogReplay, type LogSegment, listSegments, readHeader, readMark } from './recovery.js';
import { LogRecoveryError, SegmentReader, checkTail } from './segment-scan.js';

const READ_BYTES = 4 * 1024 * 1024;

/** The entries that follow a state. */
export interface LogContinuation {
  readonly lastIndex: Index;
  /**
   * Whether entries or votes from after the copy are missing. `unknown` means that the files show
   * nothing after `lastIndex`, although the copy may have overwritten more.
   */
  readonly loss: 'none' | 'unknown' | 'certain';
  /** Durably writes these entries as a new generation, and returns its only segment. */
  writeSync(): number;
}

interface CopiedLog {
  readonly replay: LogReplay;
  /** Whether the segments reach the mark, and none was left out. */
  readonly isWhole: boolean;
}

/** The constructor and the methods throw `ConclaveError<LogErrorCode>`. */
export class MixedLog {
  readonly #disk: LogDisk;
  readonly #identity: LogIdentity;
  readonly #salt: number;
  readonly #mark: LogMark;
  readonly #sequences: readonly number[];
  /** All segments with a valid header. */
  readonly #segments: LogSegment[] = [];
  /** The segments that the copy may have written. */
  readonly #earlier: readonly LogSegment[];
  /** The last consecutive segments after those. */
  readonly #later: readonly LogSegment[];

  /** Reads only the mark and the segment headers. */
  constructor(disk: LogDisk, identity: LogIdentity, firstSegment: number) {
    const names = disk.list();
    this.#disk = disk;
    this.#identity = identity;
    this.#salt = groupSalt(identity);
    this.#mark = readMark(disk, names, identity);
    this.#sequences = listSegments(names);
    for (const sequence of this.#sequences) {
      if (sequence < firstSegment) continue;
      const reader = new SegmentReader(disk, segmentName(sequence));
      const header = readHeader(reader, identity, sequence);
      if (header !== null) this.#segments.push({ sequence, reader, header });
    }
    const lastCopied = this.#mark.sequence + 1;
    const generation = this.#segments[0]?.header.generation;
    this.#earlier = this.#segments.filter(
      ({ sequence, header }) => sequence <= lastCopied && header.generation === generation,
    );
    // A reset that was never published leaves a header without groups, which must not end the log.
    const later = this.#segments.filter(
      ({ sequence, header, reader }) =>
        sequence > lastCopied &&
        (header.previousEnd > 0 || this.#holdsData(reader, SEGMENT_HEADER_BYTES)),
    );
    const start = later.findLastIndex(
      ({ sequence, header }, i) =>
        header.previousEnd === 0 || later[i - 1]?.sequence !== sequence - 1,
    );
    this.#later = later.slice(start);
  }

  /** The last index that the mark covers. After a clean shutdown, that is the whole log. */
  get markedIndex(): Index {
    return this.#mark.lastIndex;
  }

  /** Describes why the segments must be from two points in time, or returns null. */
  get evidence(): string | null {
    const [later, earlier] = [this.#later[0], this.#earlier.at(-1)];
    if (later === undefined || earlier === undefined) return null;
    const next = earlier.sequence + 1;
    if (next === later.sequence || earlier.sequence < this.#mark.sequence) return null;
    const isPresent = this.#sequences.includes(next);
    if (isPresent && this.#holdsData(new SegmentReader(this.#disk, segmentName(next)), 0))
      return null;
    return `the WAL ends in segment ${earlier.reader.name}, but the later segment ${later.reader.name} exists`;
  }

  /** Returns the longest log that continues `state`, or null if it would be older than the copy. */
  continueAfter(state: SnapshotMeta): LogContinuation | null {
    const later = this.#later.length === 0 ? null : this.#replay(this.#later, state.index).replay;
    if (later !== null && contains(later, this.#later, state)) {
      return this.#continuation(state, later, 'none', []);
    }
    const whole = later === null ? null : this.#replayIfIntact(this.#segments, state.index);
    if (whole !== null && contains(whole, this.#segments, state)) {
      return this.#continuation(state, whole, 'none', []);
    }
    const known = later === null ? [] : [later.hardState];
    let earlier: CopiedLog | null = null;
    try {
      earlier = this.#replayEarlier(state.index);
    } catch (error) {
      // The damage does not matter if the state has everything that the copy had.
      if (!isCorruption(error) || state.index <= this.#mark.lastIndex) throw error;
    }
    if (earlier !== null && contains(earlier.replay, this.#earlier, state)) {
      const loss = later === null && earlier.isWhole ? 'unknown' : 'certain';
      return this.#continuation(state, earlier.replay, loss, known);
    }
    if (earlier !== null) known.push(earlier.replay.hardState);
    const copiedIndex = earlier?.replay.index.lastIndex ?? this.#mark.lastIndex;
    return state.index > copiedIndex ? this.#continuation(state, null, 'certain', known) : null;
  }

  /**
   * A copy of a running member reads each file at a different time. Its mark may therefore be ahead
   * of its segments, and it may have the start of a segment without the end of the previous one.
   */
  #replayEarlier(index: Index): CopiedLog | null {
    const segments = this.#earlier;
    if (segments.length === 0) return null;
    try {
      const { replay, nextGroup } = this.#replay(segments, index);
      return { replay, isWhole: nextGroup > this.#mark.group };
    } catch (error) {
      const isAfterMark = (segments.at(-1) as LogSegment).sequence > this.#mark.sequence;
      if (!isCorruption(error) || !isAfterMark || segments.length === 1) throw error;
      return { replay: this.#replay(segments.slice(0, -1), index).replay, isWhole: false };
    }
  }

  #replayIfIntact(segments: readonly LogSegment[], index: Index): LogReplay | null {
    try {
      return this.#replay(segments, index).replay;
    } catch (error) {
      if (isCorruption(error)) return null;
      throw error;
    }
  }

  /** Verifies the segments that hold the entries after `index`. */
  #replay(segments: readonly LogSegment[], index: Index): { replay: LogReplay; nextGroup: number } {
    const start = segments.findLastIndex(({ header }) => header.lastIndex <= index);
    const replay = new LogReplay(this.#salt, this.#mark, null);
    const { end, nextGroup } = replay.run(segments.slice(Math.max(start, 0)));
    checkTail((segments.at(-1) as LogSegment).reader, end, this.#salt);
    return { replay, nextGroup };
  }

  #holdsData(reader: SegmentReader, from: number): boolean {
    for (let at = from; at < reader.size; at += READ_BYTES) {
      if (!reader.areZero(reader.view(at, Math.min(READ_BYTES, reader.size - at)))) return true;
    }
    return false;
  }

  /** `known` are other hard states that the member has had, so that its term does not decrease. */
  #continuation(
    state: SnapshotMeta,
    source: LogReplay | null,
    loss: LogContinuation['loss'],
    known: readonly HardState[],
  ): LogContinuation {
    const { term, vote } = [
      ...known,
      ...(source ? [source.hardState] : []),
      this.#mark.hardState,
    ].reduce((a, b) => (b.term > a.term || (b.term === a.term && a.vote === 0n) ? b : a), {
      term: state.term,
      vote: 0n,
      commit: 0,
    });
    const hardState = { term, vote, commit: Math.max(state.index, source?.hardState.commit ?? 0) };
    const lastIndex = source?.index.lastIndex ?? state.index;
    return { lastIndex, loss, writeSync: () => this.#write(state, source, hardState) };
  }

  #write(cut: SnapshotMeta, source: LogReplay | null, hardState: HardState): number {
    const mark = this.#mark;
    // Another copy of the same files must not overwrite the segment.
    const sequence = Math.max(mark.sequence + 1, ...this.#sequences) + 1;
    const generations = this.#segments.map(({ header }) => header.generation);
    const generation = Math.max(mark.generation, ...generations) + 1;
    const start = { generation, sequence, nextGroup: mark.group + 1, cut, hardState };
    return writeGeneration(this.#disk, this.#identity, start, source?.index ?? null);
  }
}

/** Whether the replayed part of `segments` includes the state's last entry, or starts after it. */
function contains(
  replay: LogReplay,
  segments: readonly LogSegment[],
  state: SnapshotMeta,
): boolean {
  const start = segments.findLast(({ header }) => header.lastIndex <= state.index)?.header;
  if (start === undefined || replay.index.lastIndex < state.index) return false;
  return (replay.index.term(state.index) ?? start.lastTerm) === state.term;
}

function isCorruption(error: unknown): boolean {
  return error instanceof LogRecoveryError && error.code === 'corrupt';
}
