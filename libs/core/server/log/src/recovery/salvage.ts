/**
 * Replaces a damaged log if the damage is confined to entries that the state contains.
 *
 *     groups | damage | groups ... marked group ... groups | torn tail
 *                     '------------ intact suffix ---------'
 *
 * The mark records the term, the vote and the last entry as of one group. If that group is in the
 * intact suffix, the suffix has every later change, so the member has lost no vote. It has lost no
 * acknowledged entry if the suffix also has all entries after the state. In any other case, the log
 * stays unusable. Existing files are never modified.
 */
import type { LogDisk } from '@conclave/base';
import type { Entry, HardState, SnapshotMeta } from '@conclave/wire';
import { EntryIndex, EntryReader, Segment } from '../entry-index.js';
import { FieldReader } from '../format/byte-cursor.js';
import {
  GROUP_ALIGN,
  GROUP_HEADER_BYTES,
  type GroupHeader,
  RecordKind,
  type VerifiedRecord,
  alignUp,
  groupSalt,
  readEntryHeader,
  readGroup,
} from '../format/group.js';
import type { LogMark } from '../format/mark.js';
import {
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  readHardState,
  segmentName,
} from '../format/segment-header.js';
import { withCommitAtLeast } from '../requests.js';
import { BadBlockReader } from './bad-blocks.js';
import { writeGeneration } from './new-generation.js';
import { listSegments, readHeader, readMark } from './recovery.js';
import { SegmentReader, corrupt, groupAt, toLogError } from './segment-scan.js';

const READ_BYTES = 1024 * 1024;

/** Everything that a damaged log adds to the state. The methods throw the disk's errors. */
export interface SalvagedLog {
  readonly hardState: HardState;
  /** Whether a part of the log could not be read. */
  readonly hasBadBlocks: boolean;
  entries(): Iterable<Entry>;
  /** Durably writes a new generation, and returns its only segment. */
  writeSync(): number;
}

/** Returns null if a vote, or an entry after `state`, may be lost. `state` must be durable. */
export function salvageLog(
  disk: LogDisk,
  identity: LogIdentity,
  firstSegment: number,
  state: SnapshotMeta,
): SalvagedLog | null {
  let suffix: IntactSuffix;
  try {
    suffix = new IntactSuffix(disk, identity, firstSegment);
  } catch (error) {
    // The caller reports why the log could not be opened. This only rethrows a bug.
    toLogError(error);
    return null;
  }
  const { index, mark, nextGroup, freeSequence: sequence } = suffix;
  if (index === null || suffix.hardState === null) return null;
  const hardState = withCommitAtLeast(suffix.hardState, state.index);
  if (index.firstEntry > state.index + 1 || index.lastIndex < hardState.commit) return null;
  if (![0, state.term].includes(index.termBefore(state.index + 1))) return null;
  const cut = { index: state.index, term: state.term, confState: state.confState };
  const start = { generation: mark.generation + 1, sequence, nextGroup, cut, hardState };
  return {
    hardState,
    hasBadBlocks: suffix.source.hasBadBlocks,
    *entries() {
      const reader = new EntryReader(
        disk,
        () => index,
        () => {},
      );
      for (let next = cut.index + 1; next <= index.lastIndex;) {
        const entries = reader.readSync(next, index.lastIndex + 1, READ_BYTES);
        next += entries.length;
        yield* entries;
      }
    },
    writeSync: () => writeGeneration(disk, identity, start, index),
  };
}

/** The last consecutive valid groups. The constructor throws if there is damage after the marked group. */
class IntactSuffix {
  readonly mark: LogMark;
  readonly source: BadBlockReader;
  /** It leaves a gap, so that a partly written generation is not mistaken for the log's next segment. */
  readonly freeSequence: number;
  index: EntryIndex | null = null;
  /** Null until the marked group has been read. */
  hardState: HardState | null = null;
  nextGroup = 0;
  #chain = 0;
  /** The segment of the last valid group. */
  #sequence = 0;

  constructor(disk: LogDisk, identity: LogIdentity, firstSegment: number) {
    const names = disk.list();
    const mark = (this.mark = readMark(disk, names, identity));
    this.source = new BadBlockReader(disk, mark);
    const sequences = listSegments(names).filter((sequence) => sequence >= firstSegment);
    for (const sequence of sequences) {
      const reader = new SegmentReader(this.source, segmentName(sequence));
      const header = readHeader(reader, identity, sequence);
      if (header !== null && header.generation !== mark.generation) continue;
      if (sequence > mark.sequence) {
        if (header === null && sequence > this.#sequence + 1) continue;
        if (header !== null) this.#continueAt(header.nextGroup, header.chain);
      }
      this.#scan(reader, sequence, groupSalt(identity));
    }
    this.freeSequence = Math.max(this.#sequence + 1, ...sequences) + 1;
  }

  #scan(reader: SegmentReader, sequence: number, salt: number): void {
    for (let at = SEGMENT_HEADER_BYTES; at < reader.size;) {
      const header = groupAt(reader, at, salt);
      const isValid = header?.sequence === sequence && this.#group(reader, at, header);
      at += isValid ? alignUp(GROUP_HEADER_BYTES + header.bodyBytes) : GROUP_ALIGN;
    }
  }

  /** Starts the suffix again unless `group` is its next one. */
  #continueAt(group: number, chainBefore: number): void {
    if (group === this.nextGroup && chainBefore === this.#chain) return;
    if (this.hardState !== null) throw corrupt(`WAL record group ${this.nextGroup} is lost`);
    this.index = null;
  }

  #group(reader: SegmentReader, at: number, header: GroupHeader): boolean {
    const { mark } = this;
    this.#continueAt(header.group, header.chainBefore);
    const bytes = reader.view(
      at,
      Math.min(GROUP_HEADER_BYTES + header.bodyBytes, reader.size - at),
    );
    const group = readGroup(bytes, header);
    if (group === null) return false;
    [this.nextGroup, this.#chain, this.#sequence] = [
      header.group + 1,
      group.chain,
      header.sequence,
    ];
    for (const record of group.records) this.#record(bytes, record, at + record.at);
    if (header.group === mark.group && group.chain === mark.chain) {
      this.hardState = mark.hardState;
      this.index ??= new EntryIndex(mark.lastIndex, mark.lastTerm);
    }
    return true;
  }

  #record(bytes: Uint8Array, record: VerifiedRecord, offset: number): void {
    const { kind, bodyAt, end } = record;
    if (kind === RecordKind.HARD_STATE) {
      this.hardState &&= readHardState(new FieldReader(bytes.subarray(0, end), bodyAt));
    } else if (kind !== RecordKind.CUT) {
      const entry = kind === RecordKind.ENTRY ? readEntryHeader(bytes, bodyAt, end) : null;
      if (entry === null) throw corrupt(`cannot decode the WAL record at offset ${offset}`);
      const index = (this.index ??= new EntryIndex(entry.index - 1, 0));
      if (entry.index > index.lastIndex + 1) throw corrupt(`entry ${entry.index} leaves a gap`);
      if (index.segments.at(-1)?.sequence !== this.#sequence)
        index.segments.push(new Segment(this.#sequence, segmentName(this.#sequence)));
      index.push(entry.index, entry.term, offset, end - record.at, record.chainBefore);
    }
  }
}
