/** Inspection and maintenance of files. It has its own entry point, so that a member does not load it. */
export { type MemberLogOptions, readMemberLog } from '../log-dump/read-member-log.js';
export { type DatabaseStatus, readSnapshotStatus } from './database-status.js';
export { type FileHash, hashSnapshotFile } from './hash-kv.js';
export { defragmentDataDirectory } from './rewrite-database.js';
export { STORAGE_MINOR_MIN, migrateStorage } from './storage-version.js';
