export { type BackupOptions, BackupState } from './restore/backup-state.js';
export { EtcdDirectory } from './etcd-files/data-directory.js';
export { EtcdDirectoryState } from './restore/directory-state.js';
export { writeRows } from './restore/engine-writes.js';
export { parseRelease } from './etcd-files/etcd-release.js';
export { EtcdEntryType, isV2 } from './etcd-files/logged-request.js';
export {
  type NewMember,
  type NewMemberReport,
  type StateSource,
  makeMember,
} from './restore/new-member.js';
export { openDatabase } from './etcd-files/open-database.js';
export { convertRestoredDirectory } from './restore/restored-directory.js';
export { EtcdSnapshot } from './restore/snapshot-state.js';
