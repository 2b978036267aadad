/** Object stores for continuous backups, and the envelope of the objects in them. */
export { type BackupKey, readBackupKey } from './backup-key.js';
export { type CheckResult, checkStore, runCheck } from './check-store.js';
export { openObject, openStream, readObject, sealObject } from './envelope.js';
export { writeFirstStartMark } from './first-start-mark.js';
export {
  type ListOptions,
  ObjectError,
  type ObjectErrorCode,
  type ObjectStore,
  StoreError,
  type StoredObject,
} from './object-store.js';
export { openObjectStore, withStore } from './open-store.js';
export { rekey } from './rekey.js';
export { parseStoreUrl } from './store-url.js';
