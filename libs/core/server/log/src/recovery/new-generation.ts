/** Copies entries to the only segment of a new generation, which takes effect with `member/current`. */
import type { LogDisk, Index } from '@conclave/base';
import type { Entry } from '@conclave/wire';
import { EntryIndex, EntryReader } from '../entry-index.js';
import { alignUp, groupSalt } from '../format/group.js';
import {
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  encodeSegmentHeader,
  segmentName,
} from '../format/segment-header.js';
import { GroupBuilder, HARD_STATE_RECORD_BYTES, entryRecordBytes } from '../group-builder.js';
import { corrupt } from './segment-scan.js';

const GROUP_BYTES = 4 * 1024 * 1024;
/** Offsets in a segment have 32 bits. */
const REWRITTEN_BYTES_MAX = 3 * 1024 * 1024 * 1024;

type Start = Pick<SegmentHeader, 'generation' | 'sequence' | 'nextGroup' | 'cut' | 'hardState'>;

/**
 * Durably writes the entries of `source` after the cut, and returns `sequence`. The header is written
 * last, so that a crash leaves no segment that lacks some of the entries.
 */
export function writeGeneration(
  disk: LogDisk,
  identity: LogIdentity,
  { generation, sequence, nextGroup, cut, hardState }: Start,
  source: EntryIndex | readonly Entry[] | null,
): number {
  const name = segmentName(sequence);
  const { lastIndex, read } = readerOf(disk, source ?? [], cut.index);
  const builder = new GroupBuilder(groupSalt(identity));
  disk.createSync(name, SEGMENT_HEADER_BYTES);
  let [next, previousEnd, group] = [cut.index + 1, 0, nextGroup];
  do {
    const entries = read(next);
    const offset = Math.max(previousEnd, SEGMENT_HEADER_BYTES);
    next += entries.length;
    if (offset > REWRITTEN_BYTES_MAX || (entries.length === 0 && next <= lastIndex)) {
      throw corrupt(`cannot copy WAL entry ${next} to segment ${name}`);
    }
    const bodyBytes = entries.reduce(
      (sum, e) => sum + entryRecordBytes(e),
      HARD_STATE_RECORD_BYTES,
    );
    builder.begin({
      bodyBytes,
      group: group++,
      previousEnd,
      sequence,
      chainBefore: builder.chain,
    });
    for (const entry of entries) builder.entry(entry);
    builder.hardState({ ...hardState, commit: Math.min(hardState.commit, next - 1) });
    previousEnd = alignUp(offset + builder.total);
    disk.writeSync(name, offset, builder.end());
  } while (next <= lastIndex);
  const header = encodeSegmentHeader({
    ...identity,
    generation,
    sequence,
    previousEnd: 0,
    chain: 0,
    nextGroup: nextGroup,
    lastIndex: cut.index,
    lastTerm: cut.term,
    hardState: { ...hardState, commit: cut.index },
    cut,
  });
  disk.writeSync(name, 0, [header]);
  return sequence;
}

/** `read` returns the entries of one group. An array starts after the cut. */
function readerOf(
  disk: LogDisk,
  source: EntryIndex | readonly Entry[],
  cutIndex: Index,
): { lastIndex: Index; read: (next: Index) => readonly Entry[] } {
  if (source instanceof EntryIndex) {
    const { lastIndex } = source;
    const reader = new EntryReader(
      disk,
      () => source,
      () => {},
    );
    return { lastIndex, read: (next) => reader.readSync(next, lastIndex + 1, GROUP_BYTES) };
  }
  const read = (next: Index): Entry[] => {
    const start = next - cutIndex - 1;
    let end = start;
    for (let bytes = 0; end < source.length && bytes < GROUP_BYTES; end++)
      bytes += entryRecordBytes(source[end] as Entry);
    return source.slice(start, end);
  };
  return { lastIndex: cutIndex + source.length, read };
}
