/** Object stores for continuous backups, and the envelope of the objects in them. */
export { type BackupKey, readBackupKey } from './backup-key.js';
export { openObject, openStream, readObject, sealObject, sealStream } from './envelope.js';
export {
  type ListOptions,
  type ObjectBody,
  ObjectError,
  type ObjectErrorCode,
  type ObjectStore,
  StoreError,
  type StoredObject,
} from './object-store.js';
export { openObjectStore } from './open-store.js';
export { type StoreLocation, parseStoreUrl } from './store-url.js';
