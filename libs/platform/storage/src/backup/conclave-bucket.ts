/**
 * Reads the `conclave` bucket, which Conclave adds to a snapshot next to etcd's buckets. It is
 * valid only if etcd has not written to the file since, because etcd does not update it.
 */
import type { EngineRow } from '@conclave/base';
import {
  type BackupHeader,
  type BackupSummary,
  CONCLAVE_BUCKET,
  type ConclaveBucketRow,
  decodeConclaveRow,
} from '@conclave/snapshot';
import type { EtcdDatabase } from './etcd-database.js';

/** Returns the backup's header, or null if etcd created or modified the file. */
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
