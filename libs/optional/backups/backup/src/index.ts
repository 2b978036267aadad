/** Backups that a member writes to `--backup-dir`. */
export { BackupDirectory } from './backup-directory.js';
export { BackupSchedule } from './backup-schedule.js';
export { runBackupWorker, verifyBackupInWorker } from './backup-verifier.js';
export { openBackup, readBack, writeBackup } from './backup-writing.js';
export { SealedStore } from './sealed-store.js';
export { readBackupKey } from './store/backup-key.js';
