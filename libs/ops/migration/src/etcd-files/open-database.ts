/** An etcd's database, locked so that no etcd writes to it meanwhile. */
import * as fs from 'node:fs';
import { type KeyRevision, decodeKeyRevision } from '@conclave/bbolt';
import { EtcdDatabase } from '@conclave/storage';
import { lockShared } from './file-lock.js';

/** Throws an Error for the operator. */
export function openDatabase(file: string): EtcdDatabase {
  return EtcdDatabase.open(file, lockShared);
}

/** Opens a database for the duration of `work`. */
export async function withDatabase<T>(
  file: string,
  work: (database: EtcdDatabase) => Promise<T>,
): Promise<T> {
  const database = openDatabase(file);
  try {
    return await work(database);
  } finally {
    database.close();
  }
}

/** Decodes a key of the `key` bucket. Throws if it is not a revision. */
export function keyRevisionOf(database: EtcdDatabase, key: Uint8Array): KeyRevision {
  const revision = decodeKeyRevision(key);
  if (revision !== null) return revision;
  throw database.refusal('the database is corrupt: a key version has no revision');
}

/**
 * Whether a file is a database of etcd, as all but the oldest backups are. Throws with a text for the
 * operator if there is a directory in its place.
 */
export function isDatabase(file: string): boolean {
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found?.isDirectory() === true) {
    throw new Error(
      `${file} is a directory, not a snapshot file; to convert an etcd data directory, use \`conclavectl migrate --from-data-dir\``,
    );
  }
  return found !== undefined && EtcdDatabase.is(file);
}
