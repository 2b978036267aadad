/** The text and JSON output of the `backup` subcommands. */
import { formatBytes, formatCount } from '@conclave/base';
import {
  type ArchivePoint,
  type RestoredPoint,
  type TimelineSummary,
  pointText,
} from '@conclave/migration/archive';
import { tableLines } from '../print/table.js';

const HEADERS = ['TIMELINE', 'FIRST REVISION', 'FIRST TIME', 'LAST REVISION', 'LAST TIME'];

export function timelineLines(summaries: readonly TimelineSummary[]): readonly string[] {
  const rows = summaries.flatMap(({ timeline, ranges }) =>
    ranges.map(({ first, last }) => [String(timeline.number), ...cells(first), ...cells(last)]),
  );
  const notes = summaries.flatMap(({ timeline, parent, fullBackups, bytes, gaps }) => {
    const count = `${formatCount(fullBackups)} full backup${fullBackups === 1 ? '' : 's'}`;
    const origin = parent === null ? '' : `, restored from timeline ${parent}`;
    return [
      `timeline ${timeline.number}: ${count}, ${formatBytes(bytes)}${origin}`,
      ...gaps.map((after) => `timeline ${timeline.number}: gap after ${pointText(after)}`),
    ];
  });
  return [...(rows.length === 0 ? [] : tableLines(HEADERS, rows)), ...notes];
}

export function timelineJson({ timeline, ranges, gaps, ...rest }: TimelineSummary): object {
  return {
    timeline: timeline.number,
    id: timeline.id,
    ...rest,
    ranges: ranges.map(({ first, last }) => ({ first: pointJson(first), last: pointJson(last) })),
    gaps: gaps.map((after) => ({ after: pointJson(after) })),
  };
}

export function pointJson({ revision, timeMs }: ArchivePoint | RestoredPoint): object {
  return { revision, time: new Date(timeMs).toISOString() };
}

function cells({ revision, timeMs }: ArchivePoint): string[] {
  return [String(revision), new Date(timeMs).toISOString()];
}
