export { parseRelease } from './etcd-files/etcd-release.js';
export type { ProgressReporter } from './progress-reporter.js';
export { EtcdDirectoryState } from './restore/directory-state.js';
export {
  type NewMember,
  type NewMemberReport,
  createRestoredMember,
  fillMember,
} from './restore/new-member.js';
export { type RestoreOptions, restoreSnapshot } from './restore/restore-snapshot.js';
export { convertRestoredDirectory, needsConversion } from './restore/restored-directory.js';
export { messageOfDamage, readDirectory, readState } from './offline/summarize-directory.js';
