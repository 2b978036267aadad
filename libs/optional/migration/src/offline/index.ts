/** Inspection and maintenance of files. It has its own entry point, so that a member does not load it. */
export { type MemberLogOptions, readMemberLog } from './read-member-log.js';
export {
  type DatabaseStatus,
  type FileHash,
  hashSnapshotFile,
  readSnapshotStatus,
} from './database-status.js';
export { STORAGE_MINOR_MIN, defragmentDataDirectory, migrateStorage } from './rewrite-database.js';
export { summarizeDirectory } from './summarize-directory.js';
