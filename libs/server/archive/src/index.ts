/** The archive of a continuous backup: its format, its catalog and its uploader. See README.md. */
export {
  type FullBackup,
  type Hole,
  type RestorableRange,
  type RestorePlan,
  type RestoreTarget,
  type TimelineCatalog,
  buildCatalog,
  isComplete,
  planRestore,
} from './catalog.js';
export {
  ARCHIVE_MARKER,
  type ArchivePoint,
  type Named,
  type SegmentName,
  TIMELINES_PREFIX,
  type TimelineName,
  formatId,
  isArchiveObject,
  parseAll,
  parseGap,
  parseSegment,
  parseTimeline,
  segmentsFrom,
  timelineName,
  timelinePrefix,
} from './format/object-names.js';
export {
  type FullBackupManifest,
  decodeManifest,
  decodeMarker,
  decodePart,
  encodeRecord,
} from './format/records.js';
export {
  type Segment,
  SegmentCheck,
  decodeSegment,
  encodeEntries,
  encodeSegmentHeader,
} from './format/segment.js';
export {
  type LatestTimeline,
  type TimelineCandidate,
  findLatestTimeline,
} from './latest-timeline.js';
export { type ArchiveLocation, chooseStartSource } from './start-rule.js';
export { ArchiveUploader } from './upload/archive-uploader.js';
export {
  ARCHIVE_DEFAULTS,
  type ArchiveOptions,
  type ArchiveStore,
  type StoreDone,
} from './upload/ports.js';
export { type ReadContext, TaskSlot } from './upload/task.js';
