export { parseRelease } from './etcd-files/etcd-release.js';
export type { ProgressReporter } from './progress-reporter.js';
export { EtcdDirectoryState } from './restore/directory-state.js';
export {
  type FilledState,
  type NewMember,
  type NewMemberReport,
  type StateSource,
  createRestoredMember,
  fillMember,
} from './restore/new-member.js';
export {
  type RestoreOptions,
  openBackupFile,
  rejectNewerBackup,
  restoreSnapshot,
} from './restore/restore-snapshot.js';
export { type StagedPoint, restoreStagedPoint } from './restore/staged-point.js';
export { needsConversion } from './restore/restored-directory.js';

export { RowWriter, writeOps } from './restore/state-rows.js';
export { convertEtcdData } from './restore/convert-at-start.js';
