/** Lists, verifies and restores the archive of a continuous backup. */
export type { ArchivePoint, RestorableRange, RestoreTarget, TimelineName } from '@conclave/archive';
export {
  ArchiveReader,
  type ArchiveSource,
  RestoreError,
  pointText,
  withArchive,
} from './archive-reader.js';
export {
  ArchiveState,
  type ArchivedRange,
  withArchivedRange,
  writeArchivedSnapshot,
} from './restore-point.js';
export { type LivePoint, onTimeline, verifyLivePoint } from './verify-point.js';
export { readLatestPoints } from './latest-point.js';
export { type TimelineSummary, listTimelines, verifyTimelines } from './timeline-summary.js';
export { expireTimeline } from './expire-timeline.js';
export {
  type PinnedPoint,
  type ReplayPlan,
  planPinnedRestore,
  planRestoreTo,
} from './plan-restore.js';
export type { RestoredPoint } from './replay-archive.js';
export { highestRevision } from './highest-revision.js';
