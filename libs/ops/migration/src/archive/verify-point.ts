/** Restores the point at which a running member was, and compares the two states. */
import { setTimeout as pause } from 'node:timers/promises';
import { timelinePrefix } from '@conclave/archive';
import type { Revision } from '@conclave/base';
import type { ProgressReporter } from '../progress-reporter.js';
import { ArchiveReader, type ArchiveSource, withArchive } from './archive-reader.js';
import { planRestoreTo } from './plan-restore.js';
import { withScratchState } from './replay-archive.js';

export interface LivePoint {
  readonly timelineId: string;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly hash: number;
}

/** The leader needs a moment to upload the point. */
const UPLOAD_POLL_MS = 1_000;
const UPLOAD_POLLS_MAX = 60;

/**
 * Returns null if the states are equal, and the reason if they cannot be compared yet. Throws if the
 * point cannot be restored, or differs.
 */
export async function verifyLivePoint(
  source: ArchiveSource,
  live: LivePoint,
  bar: ProgressReporter,
): Promise<string | null> {
  // The leader reports a first full backup that is late, and one that was lost.
  if (!(await hasFullBackup(source, live.timelineId)))
    return 'the leader has not uploaded a full backup yet, or it was lost';
  return withArchive(await onTimeline(source, live.timelineId), async (archive) => {
    const { revision } = live;
    for (let polls = 0; polls < UPLOAD_POLLS_MAX; polls++) {
      await pause(UPLOAD_POLL_MS);
      const latest = await planRestoreTo(archive, { type: 'latest' });
      const reached = (latest.segments.at(-1) ?? latest.full).revision;
      if (reached < revision) continue;
      // A restore by revision omits a compaction after the last write, which an idle member has applied.
      const plan =
        reached === revision
          ? latest
          : await planRestoreTo(archive, { type: 'revision', revision });
      const { point } = await withScratchState(archive, plan, bar, async (state) => state);
      if (point.revision !== revision || point.compactRevision !== live.compactRevision)
        return 'the history was compacted at the same moment';
      if (point.hash === live.hash) return null;
      throw new Error(
        `revision ${revision} has hash ${point.hash} in the backup, but ${live.hash} on this member`,
      );
    }
    throw new Error(`revision ${revision} has not reached the backup`);
  });
}

async function hasFullBackup(source: ArchiveSource, timelineId: string): Promise<boolean> {
  const archive = await ArchiveReader.open(source);
  const timeline = archive.timelines.find(({ id }) => id === timelineId);
  try {
    if (timeline === undefined) return false;
    return (await archive.list(timelinePrefix(timeline, 'full'), { limit: 1 })).length > 0;
  } finally {
    archive.close();
  }
}

/** Restricts `source` to the timeline with this ID. Throws if the archive lacks it. */
export function onTimeline(source: ArchiveSource, timelineId: string): Promise<ArchiveSource> {
  return withArchive(source, async ({ timelines }) => {
    const timeline = timelines.find(({ id }) => id === timelineId)?.id;
    if (timeline === undefined) throw new Error(`the backup has no timeline ${timelineId}`);
    return { ...source, timeline };
  });
}
