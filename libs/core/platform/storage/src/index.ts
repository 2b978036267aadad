export {
  type CheckedBackup,
  readBackupFile,
  readBackupHead,
  replaceBackupChecksum,
} from './backup/backup-file.js';
export {
  checkBackup,
  checkDatabase,
  readConclaveHeader,
  readConclaveRows,
} from './backup/verify-backup.js';
export { EtcdDatabase, type Progress } from './backup/etcd-database.js';
export type { CopyDetector } from './files/copy-detector.js';
export { FileBlobStore } from './files/file-blob-store.js';
export { NODE_FS, syncDirectorySync, writeAllSync } from './files/file-system.js';
export { RocksEngine } from './rocksdb/rocks-engine.js';
export { makeDataDirectory, makeDirectory } from './files/make-directory.js';
export { MemberDirectory } from './member/member-directory.js';
export {
  type MemberLayout,
  RESTORING,
  checkDataDirectory,
  holdsEtcd,
  holdsMember,
  readMemberLayout,
} from './member/member-layout.js';
export { MixedDirectory } from './member/mixed-directory.js';
export { type StateVersion, stateVersions, withStateCopy } from './member/state-versions.js';
export { lockFile, lockHolder } from './member/directory-lock.js';
export {
  copyMemberAside,
  findPreviousData,
  moveMemberAside,
  settleLogMove,
} from './member/move-aside.js';
export { RequestFiles } from './member/request-files.js';
export {
  clusterId,
  memberId,
  readMemberFilesSync,
  readRemainingFilesSync,
} from './member/member-files.js';
export { withDirectoryNames } from './files/pinned-directory.js';
export { RollingFiles } from './files/rolling-files.js';
export { loadZstd } from './rocksdb/zstd.js';
export { FileLogDisk } from './log/file-log-disk.js';
export { hasUnrecordedWrites, preserveUnrecordedWrites } from './rocksdb/torn-manifest.js';
