export { type CheckedBackup, readBackupFile, readBackupHead } from './backup/backup-file.js';
export {
  checkBackup,
  checkDatabase,
  readConclaveHeader,
  readConclaveRows,
} from './backup/verify-backup.js';
export { EtcdDatabase, type Progress } from './backup/etcd-database.js';
export { FileBlobStore } from './files/file-blob-store.js';
export { NODE_FS, syncDirectorySync, writeAllSync } from './files/file-system.js';
export { RocksEngine } from './rocksdb/rocks-engine.js';
export { makeDataDirectory, makeDirectory } from './files/make-directory.js';
export {
  MemberDirectory,
  RESTORING,
  holdsEtcd,
  holdsMember,
  holdsUnfinishedRestore,
} from './member/member-directory.js';
export type { MixedDirectory } from './member/mixed-directory.js';
export { moveMemberAside } from './member/move-aside.js';
export { clusterId, memberId, readMemberFilesSync } from './member/member-files.js';
export { RollingFiles } from './files/rolling-files.js';
export { loadZstd } from './rocksdb/zstd.js';
