/** Restores the point at which a running member was, and compares the two states. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Revision } from '@conclave/base';
import type { ProgressReporter } from '../progress-reporter.js';
import { type ArchiveSource, withArchive } from './archive-reader.js';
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
 * Returns false if the states are not comparable, because of a compaction at the same moment. Throws if
 * the point cannot be restored, or differs.
 */
export async function verifyLivePoint(
  source: ArchiveSource,
  live: LivePoint,
  bar: ProgressReporter,
): Promise<boolean> {
  const timeline = await withArchive(source, async ({ timelines }) =>
    timelines.find(({ id }) => id === live.timelineId),
  );
  if (timeline === undefined) throw new Error(`the backup has no timeline ${live.timelineId}`);
  return withArchive({ ...source, timeline: timeline.number }, async (archive) => {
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
        return false;
      if (point.hash === live.hash) return true;
      throw new Error(
        `revision ${revision} has hash ${point.hash} in the backup, but ${live.hash} on this member`,
      );
    }
    throw new Error(`revision ${revision} has not reached the backup`);
  });
}
