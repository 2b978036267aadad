/**
 * Recovery: reads and verifies the whole log before using or modifying any of it.
 *
 * Only a torn last group and unused preallocated files are discarded. Everything else is an error:
 * corrupt data before a recorded end offset, a missing segment, a broken checksum chain, a gap in
 * the indexes, a decreasing term, a log that is shorter than its mark, or another member's log.
 */
import type { LogDisk } from '@conclave/base';
import type { HardState, SnapshotMeta } from '@conclave/wire';
import { EntryIndex } from '../entry-index.js';
import { corrupt, LogRecoveryError } from './errors.js';
import { groupSalt } from '../format/group.js';
import { decodeMarks, type LogMark, MARK_BYTES, MARK_NAME } from '../format/mark.js';
import { type LogSegment, type RecoveryTrace, LogReplay } from './replay.js';
import {
  decodeSegmentHeader,
  LOG_FORMAT,
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentName,
  segmentSequence,
} from '../format/segment-header.js';
import { clearTail, checkTail, SegmentReader, type ScanPosition } from './segment-scan.js';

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
  const sequences = names
    .map(segmentSequence)
    .filter((sequence): sequence is number => sequence !== null)
    .sort((a, b) => a - b);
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
    disk.syncSync(last.reader.name);
    for (const name of leftovers) disk.removeSync(name);
  };
  return { recovered, finish };
}

function readMark(disk: LogDisk, names: readonly string[], identity: LogIdentity): LogMark {
  if (!names.includes(MARK_NAME)) {
    const what = names.some((name) => segmentSequence(name) !== null) ? 'WAL mark file' : 'WAL';
    throw new LogRecoveryError('missing', `the ${what} of this member is missing`);
  }
  const length = Math.min(MARK_BYTES, disk.size(MARK_NAME));
  const decoded = decodeMarks(disk.readSync(MARK_NAME, 0, length));
  switch (decoded.type) {
    case 'unknown-format':
      throw new LogRecoveryError(
        'unknown-format',
        `WAL mark file has unsupported format ${decoded.format}`,
      );
    case 'bad':
      throw corrupt('WAL mark file is corrupt: both copies are invalid');
    case 'mark':
      checkIdentity(decoded.mark, identity, 'WAL mark file');
      return decoded.mark;
  }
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
function readHeader(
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
