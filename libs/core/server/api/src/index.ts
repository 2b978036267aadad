/** etcd's RPCs, independent of the client protocol. See README.md. */
export { Api } from './api.js';
export {
  type MembershipChange,
  type MembershipContext,
  addition,
  mayAdd,
  mayPromote,
  mayRemove,
  promotion,
  proposeChange,
  removal,
} from './cluster/membership-change.js';
export { type ApiErrorCode, failureOf } from './error-table.js';
export {
  API_DEFAULTS,
  type ApiOptions,
  type AuthPorts,
  type ProcessView,
  type ArchiveBrowserPort,
  type BackupFiles,
  type BackupFilesDone,
  type BackupFilesResult,
  QUOTA_BYTES_DEFAULT,
  type TopResult,
} from './options.js';
