/** Opens etcd's database file under a lock, so that no etcd can write to it meanwhile. */
import * as fs from 'node:fs';
import { type KeyRevision, decodeKeyRevision } from '@conclave/bbolt';
import { EtcdDatabase } from '@conclave/storage';
import { lockShared } from './file-lock.js';

/** Error messages are meant for the operator. */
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
  throw database.error('the database is corrupt: a key version has no revision');
}

/**
 * Returns true if a file is an etcd database, as all backups but the oldest are. Throws if the path
 * is a directory.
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
