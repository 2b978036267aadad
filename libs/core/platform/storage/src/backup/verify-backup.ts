/** Verifies a backup in any format, for `snapshot status` and for a member's own backups. */
import * as fs from 'node:fs';
import {
  type BackupHeader,
  type BackupSummary,
  CONCLAVE_BUCKET,
  type ConclaveBucketRow,
  decodeConclaveRow,
} from '@conclave/snapshot';
import type { EngineRow } from '@conclave/base';
import { type CheckedBackup, readBackupFile } from './backup-file.js';
import { EtcdDatabase, type Progress } from './etcd-database.js';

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

/**
 * Reads the `conclave` bucket, which Conclave adds to a snapshot next to etcd's buckets. It is
 * valid only if etcd has not written to the file since, because etcd does not update it.
 *
 * Returns the backup's header, or null if etcd created or modified the file.
 */
export async function readConclaveHeader(database: EtcdDatabase): Promise<BackupHeader | null> {
  if (!database.isAsWritten) return null;
  for await (const [first] of ownRows(database)) if (first?.kind === 'head') return first.head;
  return null;
}

/** Passes the bucket's state rows to `onRows` in batches, and returns its summary record. */
export async function readConclaveRows(
  database: EtcdDatabase,
  onRows: (rows: readonly EngineRow[]) => Promise<void>,
): Promise<BackupSummary> {
  for await (const all of ownRows(database)) {
    const rows = all.flatMap((row) => (row.kind === 'row' ? row.row : []));
    if (rows.length > 0) await onRows(rows);
    const last = all.at(-1);
    if (last?.kind === 'sum') return last.sum;
  }
  throw database.error('the backup is corrupt: its summary record is missing');
}

async function* ownRows(database: EtcdDatabase): AsyncGenerator<readonly ConclaveBucketRow[]> {
  for await (const rows of database.rows(CONCLAVE_BUCKET)) {
    yield rows.map((row) => {
      const own = decodeConclaveRow(row);
      if (typeof own === 'string') throw database.error(own);
      return own;
    });
  }
}
