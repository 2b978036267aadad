export type { BackupPoint, BackupSection, Sha256 } from './backup/backup.js';
export {
  BACKUP_HEADER_BYTES_MAX,
  type BackupHeader,
  type BackupSummary,
  CONCLAVE_BUCKET,
  CONCLAVE_KEY_FORM,
  type ConclaveBucketRow,
  decodeBackupHeader,
  decodeConclaveRow,
  parseFields,
  validateHeader,
} from './backup/backup-format.js';
export type { BackupReader, BackupRowReader } from './backup/backup-reader.js';
export {
  BACKUP_BLOCK_BYTES,
  BACKUP_SHA_BYTES,
  type BackupV1Trailer,
  BackupV1Rows,
  backupV1Bytes,
  decodeV1Trailer,
  decodeV1Header,
} from './backup/backup-format-v1.js';
export { Backups } from './backup/backups.js';
export { RowParser, STREAM_START } from './rows/row-stream.js';
export { PROGRESS_KEY } from './transfer/destination.js';
export { SnapshotExchange } from './transfer/snapshot-exchange.js';
export {
  type IncomingEvents,
  type IncomingStream,
  type OutgoingEvents,
  type OutgoingStream,
  type Throttle,
  type ReceivedState,
} from './types.js';
