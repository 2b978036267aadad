/**
 * Bucket `conclave`: what a Conclave writes into a snapshot beside etcd's buckets. It counts only in a file that
 * no etcd has written to since: one that went on with the state knows nothing of it.
 */
import type { EngineRow } from '@conclave/base';
import {
  type BackupHead,
  type BackupSum,
  CONCLAVE_BUCKET,
  type OwnRow,
  decodeOwnRow,
} from '@conclave/snapshot';
import type { EtcdDatabase } from './etcd-database.js';

/** Null: a snapshot of etcd. */
export async function readOwnHead(database: EtcdDatabase): Promise<BackupHead | null> {
  if (!database.isAsWritten) return null;
  for await (const [first] of ownRows(database)) if (first?.kind === 'head') return first.head;
  return null;
}

/** What its end says, and all rows of the state in it, some at a time. */
export async function readOwnRows(
  database: EtcdDatabase,
  onRows: (rows: readonly EngineRow[]) => Promise<void>,
): Promise<BackupSum> {
  for await (const all of ownRows(database)) {
    const rows = all.flatMap((row) => (row.kind === 'row' ? row.row : []));
    if (rows.length > 0) await onRows(rows);
    const last = all.at(-1);
    if (last?.kind === 'sum') return last.sum;
  }
  throw database.refusal('the backup is corrupt: its summary record is missing');
}

async function* ownRows(database: EtcdDatabase): AsyncGenerator<readonly OwnRow[]> {
  for await (const rows of database.rows(CONCLAVE_BUCKET)) {
    yield rows.map((row) => {
      const own = decodeOwnRow(row);
      if (typeof own === 'string') throw database.refusal(own);
      return own;
    });
  }
}
