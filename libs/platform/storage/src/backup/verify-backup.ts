/** Verifies a backup in any format, for `snapshot status` and for a member's own backups. */
import * as fs from 'node:fs';
import type { BackupHeader, BackupSummary } from '@conclave/snapshot';
import { readBackupFile } from './backup-file.js';
import { EtcdDatabase, type Progress } from './etcd-database.js';
import { readConclaveHeader, readConclaveRows } from './conclave-bucket.js';

export interface CheckedBackup {
  readonly head: BackupHeader;
  readonly end: BackupSummary;
  /** The file size. */
  readonly bytes: number;
  /** The hex SHA-256 of the file without its last 32 bytes. */
  readonly sha256: string;
}

/** Throws an operator-facing error if the backup is corrupt or was modified. */
export async function checkBackup(file: string, onProgress: Progress): Promise<CheckedBackup> {
  if (!EtcdDatabase.is(file)) return readBackupFile(file, { onProgress });
  const database = EtcdDatabase.open(file, () => undefined);
  try {
    const checked = await checkDatabase(database, onProgress);
    if (checked === null) throw database.error('the file was created or modified by etcd');
    return checked;
  } finally {
    database.close();
  }
}

/** Returns null, without verifying, if etcd created or modified the file. */
export async function checkDatabase(
  database: EtcdDatabase,
  onProgress: Progress,
): Promise<CheckedBackup | null> {
  const head = await readConclaveHeader(database);
  if (head === null) return null;
  const sha256 = (await database.verifyChecksum(onProgress)).toString('hex');
  const end = await readConclaveRows(database, () => Promise.resolve());
  return { head, end, bytes: fs.statSync(database.path).size, sha256 };
}
