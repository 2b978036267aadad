/**
 * Detects that two copies of one cluster have uploaded to the same timeline (ADR 21).
 *
 * Both copies continue from the same entry, so their segments overlap and differ. If the store has
 * lost the overlapping ones, the name that each segment records for its predecessor still shows that
 * it continues another log.
 */
import { type Index, type Term, crc32c, equalBytes } from '@conclave/base';
import { type Named, type SegmentName, parseSegment } from '../format/object-names.js';
import type { Segment } from '../format/segment.js';
import { type ReadContext, type Steps, readSegment } from '../upload/task.js';

type Segments = readonly Named<SegmentName>[];

/** Two segments with different entries at one index. The first starts no later than the second. */
export type Fork = readonly [Named<SegmentName>, Named<SegmentName>];

export interface EntryIdentity {
  readonly index: Index;
  readonly term: Term;
  /** The CRC-32C of the entry's data, or null if it was not recorded. */
  readonly entryCrc: number | null;
}

/** Returns false if `segment` belongs to a log that has a different entry in place of `last`. */
export function continues({ previous, entries }: Segment, last: EntryIdentity): boolean {
  const entry = entries[last.index - (entries[0]?.index ?? 0)];
  const own = entry ? { ...entry, entryCrc: crc32c(entry.data) } : parseSegment(previous);
  if (own?.index !== last.index) return true;
  return own.term === last.term && own.entryCrc === (last.entryCrc ?? own.entryCrc);
}

/** Returns the first fork. It downloads only segments that overlap. They must be sorted by start. */
export function* findFork(context: ReadContext, segments: Segments): Steps<Fork | null> {
  let longest: Named<SegmentName> | undefined;
  for (const segment of segments) {
    if (longest !== undefined && segment.firstIndex <= longest.index) {
      const a = (yield* readSegment(context, longest.name))?.entries ?? [];
      const b = (yield* readSegment(context, segment.name))?.entries ?? [];
      const isSame = a.every((entry) => {
        const other = b[entry.index - (b[0]?.index ?? 0)] ?? entry;
        return entry.term === other.term && equalBytes(entry.data, other.data);
      });
      if (!isSame) return [longest, segment];
    }
    if (segment.index > (longest?.index ?? 0)) longest = segment;
  }
  return null;
}

/** Returns each segment of a fork, followed by the segments that continue it. */
export function* branchesOf(
  context: ReadContext,
  segments: Segments,
  fork: Fork,
): Steps<Segments[]> {
  const branches = fork.map((first) => [first]);
  const branchOf = new Map(fork.map(({ name }, at) => [name, branches[at]]));
  for (const segment of segments.filter(({ firstIndex }) => firstIndex > fork[0].firstIndex)) {
    if (branchOf.has(segment.name)) continue;
    const branch = branchOf.get((yield* readSegment(context, segment.name))?.previous ?? '');
    branch?.push(segment);
    branchOf.set(segment.name, branch);
  }
  return branches;
}
