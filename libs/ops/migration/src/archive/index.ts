/** Lists, verifies and restores the archive of a continuous backup. */
export type { ArchivePoint, RestorableRange, RestoreTarget, TimelineName } from '@conclave/archive';
export { ArchiveReader, type ArchiveSource, withArchive } from './archive-reader.js';
export { writeArchivedSnapshot } from './archive-snapshot.js';
export { ArchiveState } from './archive-state.js';
export { type ArchiveOrigin, type ArchivedRange, withArchivedRange } from './archived-range.js';
export { type TimelineSummary, listTimelines } from './list-timelines.js';
export { type PinnedPoint, planPinnedRestore, planRestoreTo } from './plan-restore.js';
export type { RestoredPoint } from './replay-archive.js';
export { type ArchiveProblem, RestoreError, pointText } from './restore-error.js';
export { verifyTimelines } from './verify-timelines.js';
