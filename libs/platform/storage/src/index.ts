export {
  type BackupFileCode,
  type BackupFileInfo,
  type BackupFileOptions,
  readBackupFile,
  readBackupHead,
} from './backup-file.js';
export { type CheckedBackup, checkBackup, checkDatabase } from './checked-backup.js';
export { type StorageCode, storageError } from './disk-trouble.js';
export { EtcdDatabase, type Progress } from './etcd-database.js';
export { FileBlobStore } from './file-blob-store.js';
export { FileLogDisk } from './file-log-disk.js';
export { type FileSystem, NODE_FS, syncDirectorySync, writeAllSync } from './file-system.js';
export { readOwnHead, readOwnRows } from './own-bucket.js';
export { RocksEngine } from './rocks-engine.js';
export { makeDataDirectory, makeDirectory } from './make-directory.js';
export { MemberDirectory, RESTORING, holdsEtcd, holdsMember } from './member-directory.js';
export { type Identity, readMemberFilesSync } from './member-files.js';
export { clusterId, memberId } from './member-ids.js';
export { RollingFiles } from './rolling-files.js';
