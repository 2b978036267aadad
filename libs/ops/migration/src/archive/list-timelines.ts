/** Describes what an archive can restore, from the names of its objects. */
import {
  type ArchivePoint,
  type RestorableRange,
  type TimelineCatalog,
  type TimelineName,
  isComplete,
} from '@conclave/archive';
import type { ArchiveReader } from './archive-reader.js';
import type { ArchiveProblem } from './restore-error.js';
import { missingParts, missingSegment, readCatalog } from './timeline-objects.js';

export interface TimelineSummary {
  readonly timeline: TimelineName;
  /** The number of the timeline that this one was restored from, if that still exists. */
  readonly parent: number | null;
  readonly fullBackups: number;
  readonly bytes: number;
  readonly ranges: readonly RestorableRange[];
  /** The last point before each gap that the cluster recorded. */
  readonly gaps: readonly ArchivePoint[];
  readonly problems: readonly ArchiveProblem[];
}

export async function listTimelines(archive: ArchiveReader): Promise<TimelineSummary[]> {
  const summaries: TimelineSummary[] = [];
  for (const timeline of archive.timelines) {
    summaries.push(await summarize(archive, await readCatalog(archive, timeline)));
  }
  return summaries;
}

export async function summarize(
  archive: ArchiveReader,
  { timeline, fullBackups, segments, ranges, holes }: TimelineCatalog,
): Promise<TimelineSummary> {
  const problems = fullBackups.flatMap(missingParts);
  for (const hole of holes.filter(({ isRecorded }) => !isRecorded)) {
    problems.push(await missingSegment(archive, timeline, hole));
  }
  const parts = fullBackups.flatMap(({ partNames }) => partNames);
  return {
    timeline,
    parent: archive.timelines.find(({ id }) => id === timeline.parentId)?.number ?? null,
    fullBackups: fullBackups.filter(isComplete).length,
    bytes: archive.bytesOf(parts) + archive.bytesOf(segments.map(({ name }) => name)),
    ranges,
    gaps: holes.filter(({ isRecorded }) => isRecorded).map(({ after }) => after),
    problems,
  };
}
