export type { BackupPoint, RowHash, Sha256 } from './backup.js';
export {
  BACKUP_HEAD_BYTES_MAX,
  type BackupHead,
  type BackupSum,
  CONCLAVE_BUCKET,
  OWN_FORM,
  type OwnRow,
  decodeBackupHead,
  decodeOwnRow,
} from './backup-format.js';
export type { BackupReading } from './backup-reading.js';
export {
  BACKUP_BLOCK_BYTES,
  BACKUP_SHA_BYTES,
  type BackupEnd,
  BackupRows,
  backupBytes,
  decodeFirstEnd,
  decodeFirstHead,
} from './first-backup-format.js';
export type { BackupSection } from './leaf-source.js';
export { Backups, type BackupsOptions } from './backups.js';
export { SnapshotExchange, type SnapshotExchangeOptions } from './snapshot-exchange.js';
export {
  type IncomingEvents,
  type IncomingStream,
  type OutgoingEvents,
  type OutgoingStream,
  type Pace,
  type ReceivedState,
} from './types.js';
