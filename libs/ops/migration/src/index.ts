export { type BackupOptions, BackupState } from './backup-state.js';
export { EtcdDirectory } from './data-directory.js';
export { EtcdDirectoryState } from './directory-state.js';
export { writeRows } from './engine-writes.js';
export { parseRelease } from './etcd-release.js';
export { EtcdEntryType, isV2 } from './logged-request.js';
export {
  type NewMember,
  type NewMemberReport,
  type StateSource,
  makeMember,
} from './new-member.js';
export { openDatabase } from './open-database.js';
export { convertRestoredDirectory } from './restored-directory.js';
export { EtcdSnapshot } from './snapshot-state.js';
