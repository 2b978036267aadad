/** Attaches backups to a member's process. */
export { BACKUPS_AT_STARTUP } from './startup-backups.js';
export { attachBackups, checkStoreUrls, openArchiveStore } from './backup-feature.js';
export { isArchiveProcess, runArchiveProcess } from './archive-process.js';
