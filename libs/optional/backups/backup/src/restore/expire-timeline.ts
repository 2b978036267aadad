/** Deletes one timeline of an archive at the operator's request. */
import {
  type TimelineCandidate,
  type TimelineName,
  chooseTimeline,
  deleteTimeline,
  findTimelines,
  readTimelines,
} from '@conclave/archive';
import type { ArchiveReader } from './archive-reader.js';

/** A cluster whose last upload is older than this has stopped, or is idle. */
const RECENT_UPLOAD_MS = 10 * 60_000;

/**
 * Unless `isForced`, throws if the timeline is the one that a restore of the latest point would use,
 * or conflicts with another and may belong to a running cluster.
 */
export async function expireTimeline(
  archive: ArchiveReader,
  timeline: TimelineName,
  isForced: boolean,
): Promise<void> {
  const latest = await archive.run(function* (context) {
    const { recorded, unrecorded } = yield* findTimelines(context);
    return yield* chooseTimeline(context, [...recorded, ...unrecorded], { type: 'latest' });
  });
  if (latest.type === 'found' && latest.timeline.id === timeline.id && !isForced) {
    throw new Error(
      `timeline ${timeline.number} holds the latest point of ${archive.url}; to delete it anyway, add --force`,
    );
  }
  if (latest.type === 'ambiguous' && !isForced)
    await rejectRunning(archive, timeline, latest.candidates);
  // Without any record, no name follows the timeline's objects to confirm the end of a listing.
  await archive.run((context) => deleteTimeline({ ...context, confirmsListings: false }, timeline));
}

async function rejectRunning(
  archive: ArchiveReader,
  timeline: TimelineName,
  candidates: readonly TimelineCandidate[],
): Promise<void> {
  const last = candidates.find((one) => one.timeline.id === timeline.id)?.last;
  if (!last || Date.now() - last.timeMs > RECENT_UPLOAD_MS) return;
  const names = candidates.map((one) => one.timeline);
  const all = await archive.run((context) => readTimelines(context, names));
  // A recovery leaves behind a timeline that ended before the next one began.
  if (all.some(({ id, createdMs }) => id !== timeline.id && (createdMs ?? 0) > last.timeMs)) return;
  throw new Error(
    `timeline ${timeline.number} received an upload at ${new Date(last.timeMs).toISOString()}, so its ` +
      'cluster may be running; stop that cluster, and add --force',
  );
}
