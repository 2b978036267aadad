/** The Insight service, which the console and `conclavectl` use to inspect a cluster. See README.md. */
export type {
  ArchiveBrowserPort,
  BackupFiles,
  BackupFilesDone,
  BackupFilesResult,
  InsightHostPorts,
  ProcessView,
  TopResult,
} from './ports.js';
export { attachInsight, insightService } from './insight-attachment.js';
export { AuditLog } from './audit/audit-log.js';
export { type PrefixSizes, PrefixSurvey } from './browse/prefix-survey.js';
