/**
 * Recovery: reads and verifies the whole log before using or modifying any of it.
 *
 * Only a torn last group and unused preallocated files are discarded. Everything else is an error:
 * corrupt data before a recorded end offset, a missing segment, a broken checksum chain, a gap in
 * the indexes, a decreasing term, a log that is shorter than its mark, or another member's log.
 */
import type { Index, LogDisk, Term } from '@conclave/base';
import type { HardState, SnapshotMeta } from '@conclave/wire';
import { EntryIndex, Segment } from '../entry-index.js';
import {
  LogRecoveryError,
  type ScanPosition,
  SegmentReader,
  checkTail,
  clearTail,
  corrupt,
  rewrite,
  scanSegment,
} from './segment-scan.js';
import { RecordKind, type VerifiedRecord, groupSalt, readEntryHeader } from '../format/group.js';
import {
  type LogMark,
  MARK_BYTES,
  MARK_NAME,
  decodeMarks,
  encodeMark,
  isSideMark,
  markOffset,
} from '../format/mark.js';
import {
  LOG_FORMAT,
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  decodeSegmentHeader,
  readCut,
  readHardState,
  segmentName,
  segmentSequence,
} from '../format/segment-header.js';
import { FieldReader } from '../format/byte-cursor.js';
import { withCommitAtLeast } from '../requests.js';

/** The state from which the log continues. */
export interface RecoveredState {
  readonly index: EntryIndex;
  readonly hardState: HardState;
  readonly cut: SnapshotMeta;
  readonly generation: number;
  readonly point: ScanPosition;
  readonly markNumber: number;
  readonly tornBytes: number;
}

/** The result of verification. `finish` discards the torn tail and removes leftover files. */
export interface VerifiedLog {
  readonly recovered: RecoveredState;
  finish(): void;
}

export function verifyLog(
  disk: LogDisk,
  identity: LogIdentity,
  firstSegment: number,
  trace: RecoveryTrace | null,
): VerifiedLog {
  const names = disk.list();
  const mark = readMark(disk, names, identity);
  const salt = groupSalt(identity);
  const sequences = listSegments(names);
  const leftovers = sequences.filter((sequence) => sequence < firstSegment).map(segmentName);
  const found: LogSegment[] = [];
  let tornBytes = 0;
  for (const sequence of sequences) {
    if (sequence < firstSegment) continue;
    const reader = new SegmentReader(disk, segmentName(sequence));
    const header = readHeader(reader, identity, sequence);
    if (header !== null && belongs(header, found, reader.name)) {
      found.push({ sequence, reader, header });
      continue;
    }
    // This segment is preallocated, torn in its first write, or left over from an unfinished reset.
    checkNoLaterSegment(disk, identity, sequences, sequence, found);
    if (header === null) tornBytes += checkUnusedSegment(reader, sequence, mark, salt, found);
    leftovers.push(reader.name);
  }
  const replay = new LogReplay(salt, mark, trace);
  const point = replay.run(found);
  const last = found[found.length - 1] as LogSegment;
  const tailBytes = checkTail(last.reader, point.end, salt);
  tornBytes += tailBytes;
  replay.checkMark(point, last.header.generation);
  replay.checkComplete();
  const recovered: RecoveredState = {
    index: replay.index,
    hardState: replay.hardState,
    cut: replay.cut,
    generation: last.header.generation,
    point,
    markNumber: mark.number,
    tornBytes,
  };
  const finish = (): void => {
    clearTail(disk, last.reader.name, point.end, tailBytes);
    // After a failed write, Linux keeps the pages in its cache but marks them clean, so a sync would
    // skip them. The process stops at that failure, so they are in the last segment, after the mark.
    rewrite(disk, last.reader, mark.sequence === last.sequence ? mark.end : 0, point.end);
    disk.syncSync(last.reader.name);
    // The newest mark may not be durable either, and the next one overwrites the other slot.
    const sideMarks = names.filter(isSideMark);
    if (sideMarks.length > 0) disk.syncSync(MARK_NAME);
    disk.writeSync(MARK_NAME, markOffset(mark), [encodeMark(mark)]);
    for (const name of [...leftovers, ...sideMarks]) disk.removeSync(name);
  };
  return { recovered, finish };
}

/** Returns the sequence numbers of the segments among `names`, in ascending order. */
export function listSegments(names: readonly string[]): number[] {
  return names
    .map(segmentSequence)
    .filter((sequence): sequence is number => sequence !== null)
    .sort((a, b) => a - b);
}

export function readMark(disk: LogDisk, names: readonly string[], identity: LogIdentity): LogMark {
  if (!names.includes(MARK_NAME)) {
    const what = names.some((name) => segmentSequence(name) !== null) ? 'WAL mark file' : 'WAL';
    throw new LogRecoveryError('missing', `the ${what} of this member is missing`);
  }
  let newest: LogMark | null = null;
  for (const name of [MARK_NAME, ...names.filter(isSideMark)]) {
    const decoded = decodeMarks(disk.readSync(name, 0, Math.min(MARK_BYTES, disk.size(name))));
    if (decoded.type === 'unknown-format') {
      throw new LogRecoveryError(
        'unknown-format',
        `WAL mark file has unsupported format ${decoded.format}`,
      );
    }
    if (decoded.type === 'bad') continue;
    checkIdentity(decoded.mark, identity, 'WAL mark file');
    if (newest === null || decoded.mark.number > newest.number) newest = decoded.mark;
  }
  if (newest === null) throw corrupt('WAL mark file is corrupt: both copies are invalid');
  return newest;
}

function checkIdentity(found: LogIdentity, wanted: LogIdentity, what: string): void {
  for (const field of ['clusterId', 'memberId', 'incarnation'] as const) {
    if (found[field] === wanted[field]) continue;
    throw new LogRecoveryError(
      'other-member',
      `${what} belongs to another member: ${field} ${found[field].toString(16)}, not ` +
        wanted[field].toString(16),
    );
  }
}

/** Returns null if the header is empty or invalid. */
export function readHeader(
  reader: SegmentReader,
  identity: LogIdentity,
  sequence: number,
): SegmentHeader | null {
  const bytes = reader.view(0, Math.min(SEGMENT_HEADER_BYTES, reader.size));
  const decoded = decodeSegmentHeader(bytes);
  if (decoded.type === 'unknown-format') {
    throw new LogRecoveryError(
      'unknown-format',
      `WAL segment ${reader.name} has unsupported format ${decoded.format}; this build supports ` +
        LOG_FORMAT,
    );
  }
  if (decoded.type !== 'header') return null;
  checkIdentity(decoded.header, identity, `WAL segment ${reader.name}`);
  if (decoded.header.sequence !== sequence) {
    throw corrupt(`WAL segment ${reader.name} is a copy of another segment`);
  }
  return decoded.header;
}

/** Returns true for the log's next segment, and false for a leftover of an unfinished reset. */
function belongs(header: SegmentHeader, found: readonly LogSegment[], name: string): boolean {
  const last = found[found.length - 1];
  if (last === undefined) return true;
  if (header.generation > last.header.generation) return false;
  if (header.generation < last.header.generation) {
    throw corrupt(`WAL segment ${name} belongs to an earlier generation`);
  }
  if (header.sequence !== last.sequence + 1) {
    const missing = segmentName(last.sequence + 1);
    throw corrupt(`WAL segment ${missing} is missing`);
  }
  return true;
}

function checkNoLaterSegment(
  disk: LogDisk,
  identity: LogIdentity,
  sequences: readonly number[],
  sequence: number,
  found: readonly LogSegment[],
): void {
  const name = segmentName(sequence);
  if (found.length === 0) {
    throw corrupt(`WAL segment ${name} is corrupt: invalid header`);
  }
  for (const later of sequences) {
    if (later <= sequence) continue;
    if (readHeader(new SegmentReader(disk, segmentName(later)), identity, later) === null) continue;
    throw corrupt(
      `WAL segment ${name} is corrupt: invalid header, and segment ${segmentName(later)} ` +
        'follows',
    );
  }
}

/** Checks that nothing in a segment without a valid header was durable. Returns its torn bytes. */
function checkUnusedSegment(
  reader: SegmentReader,
  sequence: number,
  mark: LogMark,
  salt: number,
  found: readonly LogSegment[],
): number {
  const generation = (found[0] as LogSegment).header.generation;
  if (mark.generation === generation && mark.sequence >= sequence) {
    throw corrupt(
      `WAL segment ${reader.name} is corrupt: invalid header, and the mark file refers to it`,
    );
  }
  // The first group records end offset 0, so only a second one proves that the header was durable.
  return checkTail(reader, 0, salt);
}

/** Receives each entry record during recovery. `data` is valid only during the call. */
export interface RecoveryTrace {
  entry(term: Term, index: Index, type: number, data: Uint8Array): void;
}

/** A segment with a valid header that belongs to the log. */
export interface LogSegment {
  readonly sequence: number;
  readonly reader: SegmentReader;
  readonly header: SegmentHeader;
}

/** Replays records into an index, and checks each against the invariants of a Raft log. */
export class LogReplay {
  index = new EntryIndex(0, 0);
  hardState: HardState = { term: 0, vote: 0n, commit: 0 };
  cut: SnapshotMeta = {
    index: 0,
    term: 0,
    confState: {
      voters: [],
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    },
  };
  readonly #salt: number;
  readonly #mark: LogMark;
  readonly #trace: RecoveryTrace | null;
  /** The chained checksum after the group that the mark refers to, once that group was read. */
  #markedChain: number | null = null;
  #name = '';

  constructor(salt: number, mark: LogMark, trace: RecoveryTrace | null) {
    this.#salt = salt;
    this.#mark = mark;
    this.#trace = trace;
  }

  run(found: readonly LogSegment[]): ScanPosition {
    const mark = this.#mark;
    const first = found[0];
    if (first === undefined) throw new LogRecoveryError('missing', 'the WAL has no segments');
    if (mark.generation > first.header.generation) {
      throw corrupt('the WAL belongs to an earlier generation than its mark file');
    }
    this.index = new EntryIndex(first.header.lastIndex, first.header.lastTerm);
    this.hardState = first.header.hardState;
    this.cut = first.header.cut;
    let point: ScanPosition | null = null;
    for (const { sequence, reader, header } of found) {
      if (point !== null) this.#checkHeader(header, point, reader.name);
      this.index.segments.push(new Segment(sequence, reader.name));
      this.#name = reader.name;
      point = scanSegment(reader, sequence, header.chain, header.nextGroup, this.#salt, {
        record: (bytes, record, offset) => this.#record(bytes, record, offset),
        group: (group, chain) => {
          if (header.generation === mark.generation && group === mark.group) {
            this.#markedChain = chain;
          }
        },
      });
      this.index.active.end = point.end;
    }
    return point as ScanPosition;
  }

  /** Checks that the log is at least as long as its mark, and agrees with it. */
  checkMark(point: ScanPosition, generation: number): void {
    const mark = this.#mark;
    const shorter = (what: string): never => {
      throw new LogRecoveryError('shorter-than-mark', `the WAL is truncated: ${what}`);
    };
    if (this.hardState.term < mark.hardState.term) {
      shorter(
        `its term is ${this.hardState.term}, but the mark file records ${mark.hardState.term}`,
      );
    }
    if (generation > mark.generation) return;
    if (point.nextGroup <= mark.group) {
      shorter(
        `it ends at record group ${point.nextGroup - 1}, but the mark file records ${mark.group}`,
      );
    }
    const sameTerm = this.hardState.term === mark.hardState.term;
    if (sameTerm && mark.hardState.vote !== 0n && this.hardState.vote !== mark.hardState.vote) {
      throw corrupt('the WAL and its mark file record different votes for the same term');
    }
    if (this.hardState.commit < mark.hardState.commit) {
      shorter(
        `its commit index is ${this.hardState.commit}, but the mark file records ${mark.hardState.commit}`,
      );
    }
    if (this.#markedChain !== null && this.#markedChain !== mark.chain) {
      throw corrupt(
        `the WAL and its mark file have different checksums for record group ${mark.group}`,
      );
    }
  }

  /** Checks that the log continues from its cut and contains all committed entries. */
  checkComplete(): void {
    const { index, cut, hardState } = this;
    const first = index.firstEntry;
    if (index.lastIndex < cut.index) {
      throw corrupt(
        `the WAL ends at index ${index.lastIndex}, before its compaction index ${cut.index}`,
      );
    }
    if (first > cut.index + 1) {
      throw corrupt(
        `a WAL segment is missing: the first index is ${first}, but the compaction index is ${cut.index}`,
      );
    }
    if (hardState.commit > index.lastIndex) {
      throw corrupt(
        `the WAL ends at index ${index.lastIndex}, before its commit index ${hardState.commit}`,
      );
    }
  }

  #checkHeader(header: SegmentHeader, point: ScanPosition, name: string): void {
    const before = this.#name;
    if (header.previousEnd !== point.end || header.chain !== point.chain) {
      throw corrupt(
        `WAL segment ${before} is corrupt: invalid data at offset ${point.end}, before the end offset ` +
          `${header.previousEnd} recorded in segment ${name}`,
      );
    }
    const fits =
      header.nextGroup === point.nextGroup &&
      header.lastIndex === this.index.lastIndex &&
      header.lastTerm === this.index.lastTerm &&
      header.hardState.term === this.hardState.term &&
      header.hardState.vote === this.hardState.vote &&
      header.hardState.commit === this.hardState.commit &&
      header.cut.index === this.cut.index &&
      header.cut.term === this.cut.term;
    if (!fits) {
      throw corrupt(`the header of WAL segment ${name} does not match the preceding segments`);
    }
  }

  #record(bytes: Uint8Array, record: VerifiedRecord, offset: number): void {
    switch (record.kind) {
      case RecordKind.ENTRY:
        this.#entry(bytes, record, offset);
        return;
      case RecordKind.HARD_STATE: {
        const from = new FieldReader(bytes.subarray(0, record.end), record.bodyAt);
        const hardState = readHardState(from);
        if (from.failed || from.left !== 0) this.#bad(offset, 'cannot decode a hard state record');
        if (hardState.term < this.hardState.term) this.#bad(offset, 'the term decreases');
        this.hardState = withCommitAtLeast(hardState, this.cut.index);
        return;
      }
      case RecordKind.CUT: {
        const from = new FieldReader(bytes.subarray(0, record.end), record.bodyAt);
        const cut = readCut(from);
        if (from.failed || from.left !== 0) this.#bad(offset, 'cannot decode a compaction record');
        if (cut.index < this.cut.index) this.#bad(offset, 'the compaction index decreases');
        if (cut.index > this.index.lastIndex)
          this.#bad(offset, 'the compaction index is past the last entry');
        this.cut = cut;
        this.hardState = withCommitAtLeast(this.hardState, cut.index);
        return;
      }
      default:
        throw new LogRecoveryError(
          'unknown-format',
          `WAL segment ${this.#name}: unknown record type ${record.kind} at offset ${offset}`,
        );
    }
  }

  #entry(bytes: Uint8Array, record: VerifiedRecord, offset: number): void {
    const entry = readEntryHeader(bytes, record.bodyAt, record.end);
    if (entry === null) return this.#bad(offset, 'cannot decode an entry');
    const { index, term } = entry;
    if (index > this.index.lastIndex + 1) this.#bad(offset, `entry ${index} leaves a gap`);
    if (index <= this.cut.index)
      this.#bad(offset, `entry ${index} is at or below the compaction index`);
    if (index <= this.hardState.commit && index <= this.index.lastIndex) {
      this.#bad(offset, `entry ${index} overwrites a committed entry`);
    }
    const before = index - 1 === this.cut.index ? this.cut.term : this.index.termBefore(index);
    if (term < before) this.#bad(offset, `entry ${index} has a lower term than the previous entry`);
    this.index.push(index, term, offset, record.end - record.at, record.chainBefore);
    if (this.#trace !== null) {
      this.#trace.entry(term, index, entry.type, bytes.subarray(entry.dataAt, record.end));
    }
  }

  #bad(offset: number, what: string): never {
    throw corrupt(`WAL segment ${this.#name} is corrupt at offset ${offset}: ${what}`);
  }
}
