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
import { corrupt, LogRefused } from './errors.js';
import { groupSalt } from '../format/group.js';
import { decodeMarks, type Mark, MARK_BYTES, MARK_NAME } from '../format/mark.js';
import { type Found, type RecoveryTrace, Walk } from './replay.js';
import {
  decodeSegmentHead,
  LOG_FORMAT,
  type LogIdentity,
  SEGMENT_HEAD_BYTES,
  type SegmentHead,
  segmentName,
  segmentSequence,
} from '../format/segment-header.js';
import { clearTail, judgeTail, SegmentReader, type WalkPoint } from './segment-scan.js';

/** The state from which the log continues. */
export interface Recovered {
  readonly index: EntryIndex;
  readonly hardState: HardState;
  readonly cut: SnapshotMeta;
  readonly generation: number;
  readonly point: WalkPoint;
  readonly markNumber: number;
  readonly tornBytes: number;
}

/** The result of verification. `finish` discards the torn tail and removes leftover files. */
export interface Verified {
  readonly recovered: Recovered;
  finish(): void;
}

export function verifyLog(
  disk: LogDisk,
  identity: LogIdentity,
  firstSegment: number,
  trace: RecoveryTrace | null,
): Verified {
  const names = disk.list();
  const mark = readMark(disk, names, identity);
  const salt = groupSalt(identity);
  const sequences = names
    .map(segmentSequence)
    .filter((sequence): sequence is number => sequence !== null)
    .sort((a, b) => a - b);
  const leftovers = sequences.filter((sequence) => sequence < firstSegment).map(segmentName);
  const found: Found[] = [];
  let tornBytes = 0;
  for (const sequence of sequences) {
    if (sequence < firstSegment) continue;
    const reader = new SegmentReader(disk, segmentName(sequence));
    const head = readHead(reader, identity, sequence);
    if (head !== null && belongs(head, found, reader.name)) {
      found.push({ sequence, reader, head });
      continue;
    }
    // This segment is preallocated, torn in its first write, or left over from an unfinished reset.
    refuseIfLater(disk, identity, sequences, sequence, found);
    if (head === null) tornBytes += unusedSegment(reader, sequence, mark, salt, found);
    leftovers.push(reader.name);
  }
  const walk = new Walk(salt, mark, trace);
  const point = walk.run(found);
  const last = found[found.length - 1] as Found;
  const tailBytes = judgeTail(last.reader, point.end, salt);
  tornBytes += tailBytes;
  walk.checkMark(point, last.head.generation);
  walk.checkWhole();
  const recovered: Recovered = {
    index: walk.index,
    hardState: walk.hardState,
    cut: walk.cut,
    generation: last.head.generation,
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

function readMark(disk: LogDisk, names: readonly string[], identity: LogIdentity): Mark {
  if (!names.includes(MARK_NAME)) {
    const what = names.some((name) => segmentSequence(name) !== null) ? 'WAL mark file' : 'WAL';
    throw new LogRefused('missing', `the ${what} of this member is missing`);
  }
  const length = Math.min(MARK_BYTES, disk.size(MARK_NAME));
  const decoded = decodeMarks(disk.readSync(MARK_NAME, 0, length));
  switch (decoded.type) {
    case 'unknown-format':
      throw new LogRefused(
        'unknown-format',
        `WAL mark file has unsupported format ${decoded.format}`,
      );
    case 'bad':
      throw corrupt('WAL mark file is corrupt: both copies are invalid');
    case 'mark':
      refuseOther(decoded.mark, identity, 'WAL mark file');
      return decoded.mark;
  }
}

function refuseOther(found: LogIdentity, wanted: LogIdentity, what: string): void {
  for (const field of ['clusterId', 'memberId', 'incarnation'] as const) {
    if (found[field] === wanted[field]) continue;
    throw new LogRefused(
      'other-member',
      `${what} belongs to another member: ${field} ${found[field].toString(16)}, not ` +
        wanted[field].toString(16),
    );
  }
}

/** Returns null if the header is empty or invalid. */
function readHead(
  reader: SegmentReader,
  identity: LogIdentity,
  sequence: number,
): SegmentHead | null {
  const bytes = reader.view(0, Math.min(SEGMENT_HEAD_BYTES, reader.size));
  const decoded = decodeSegmentHead(bytes);
  if (decoded.type === 'unknown-format') {
    throw new LogRefused(
      'unknown-format',
      `WAL segment ${reader.name} has unsupported format ${decoded.format}; this build supports ` +
        LOG_FORMAT,
    );
  }
  if (decoded.type !== 'head') return null;
  refuseOther(decoded.head, identity, `WAL segment ${reader.name}`);
  if (decoded.head.sequence !== sequence) {
    throw corrupt(`WAL segment ${reader.name} is a copy of another segment`);
  }
  return decoded.head;
}

/** Returns true for the log's next segment, and false for a leftover of an unfinished reset. */
function belongs(head: SegmentHead, found: readonly Found[], name: string): boolean {
  const last = found[found.length - 1];
  if (last === undefined) return true;
  if (head.generation > last.head.generation) return false;
  if (head.generation < last.head.generation) {
    throw corrupt(`WAL segment ${name} belongs to an earlier generation`);
  }
  if (head.sequence !== last.sequence + 1) {
    const missing = segmentName(last.sequence + 1);
    throw corrupt(`WAL segment ${missing} is missing`);
  }
  return true;
}

function refuseIfLater(
  disk: LogDisk,
  identity: LogIdentity,
  sequences: readonly number[],
  sequence: number,
  found: readonly Found[],
): void {
  const name = segmentName(sequence);
  if (found.length === 0) {
    throw corrupt(`WAL segment ${name} is corrupt: invalid header`);
  }
  for (const later of sequences) {
    if (later <= sequence) continue;
    if (readHead(new SegmentReader(disk, segmentName(later)), identity, later) === null) continue;
    throw corrupt(
      `WAL segment ${name} is corrupt: invalid header, and segment ${segmentName(later)} ` +
        'follows',
    );
  }
}

/** Checks that nothing in a segment without a valid header was durable. Returns its torn bytes. */
function unusedSegment(
  reader: SegmentReader,
  sequence: number,
  mark: Mark,
  salt: number,
  found: readonly Found[],
): number {
  const generation = (found[0] as Found).head.generation;
  if (mark.generation === generation && mark.sequence >= sequence) {
    throw corrupt(
      `WAL segment ${reader.name} is corrupt: invalid header, and the mark file refers to it`,
    );
  }
  // The first group records end offset 0, so only a second one proves that the header was durable.
  return judgeTail(reader, 0, salt);
}
