export type { BackupPoint, RowHash, Sha256 } from './backup/backup.js';
export {
  BACKUP_HEAD_BYTES_MAX,
  type BackupHead,
  type BackupSum,
  CONCLAVE_BUCKET,
  CONCLAVE_KEY_FORM,
  type OwnRow,
  decodeBackupHead,
  decodeOwnRow,
} from './backup/backup-format.js';
export type { BackupReading } from './backup/backup-reader.js';
export {
  BACKUP_BLOCK_BYTES,
  BACKUP_SHA_BYTES,
  type BackupEnd,
  BackupRows,
  backupBytes,
  decodeFirstEnd,
  decodeFirstHead,
} from './backup/backup-format-v1.js';
export type { BackupSection } from './backup/leaf-source.js';
export { Backups, type BackupsOptions } from './backup/backups.js';
export { SnapshotExchange, type SnapshotExchangeOptions } from './transfer/snapshot-exchange.js';
export {
  type IncomingEvents,
  type IncomingStream,
  type OutgoingEvents,
  type OutgoingStream,
  type Throttle,
  type ReceivedState,
} from './types.js';
