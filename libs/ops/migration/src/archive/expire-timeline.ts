/** Deletes one timeline of an archive at the operator's request. */
import {
  type TimelineName,
  chooseTimeline,
  deleteTimeline,
  findTimelines,
} from '@conclave/archive';
import type { ArchiveReader } from './archive-reader.js';

/** Throws if the timeline is the one that a restore of the latest point would use, unless `isForced`. */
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
  // Without any record, no name follows the timeline's objects to confirm the end of a listing.
  await archive.run((context) => deleteTimeline({ ...context, confirmsListings: false }, timeline));
}
