/**
 * All of a backup read and compared, of any format: what `snapshot status` tells, and a member that is asked
 * whether one of its own is sound.
 */
import * as fs from 'node:fs';
import type { BackupHead, BackupSum } from '@conclave/snapshot';
import { readBackupFile } from './backup-file.js';
import { EtcdDatabase, type Progress } from './etcd-database.js';
import { readOwnHead, readOwnRows } from './own-bucket.js';

export interface CheckedBackup {
  readonly head: BackupHead;
  readonly end: BackupSum;
  /** Of the file. */
  readonly bytes: number;
  /** Hex; of the file without its last 32 bytes. */
  readonly sha256: string;
}

/** Throws an Error for the operator if anything in it is not as it was written. */
export async function checkBackup(file: string, onProgress: Progress): Promise<CheckedBackup> {
  if (!EtcdDatabase.is(file)) return readBackupFile(file, { onProgress });
  const database = EtcdDatabase.open(file, () => undefined);
  try {
    const checked = await checkDatabase(database, onProgress);
    if (checked === null) throw database.refusal('the file was created or modified by etcd');
    return checked;
  } finally {
    database.close();
  }
}

/** Null: an etcd made it, or has written to it since; nothing was compared. */
export async function checkDatabase(
  database: EtcdDatabase,
  onProgress: Progress,
): Promise<CheckedBackup | null> {
  const head = await readOwnHead(database);
  if (head === null) return null;
  const sha256 = (await database.compareSum(onProgress)).toString('hex');
  const end = await readOwnRows(database, () => Promise.resolve());
  return { head, end, bytes: fs.statSync(database.path).size, sha256 };
}
