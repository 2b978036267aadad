/** Computes what `etcdutl snapshot status` prints. */
import {
  type ByteString,
  type Revision,
  crc32c,
  decodeUtf8,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import {
  type CheckedBackup,
  type EtcdDatabase,
  type Progress,
  checkDatabase,
  readBackupFile,
} from '@conclave/storage';
import { KeyValue } from '@conclave/wire';
import { isDatabase, keyRevisionOf, withDatabase } from '../etcd-files/open-database.js';

export interface DatabaseStatus {
  /** CRC-32C of each bucket's name, keys and values. */
  readonly hash: number;
  readonly revision: Revision;
  /** The number of keys that have not been deleted. */
  readonly totalKey: number;
  readonly totalSize: number;
  /** The storage version; '' before etcd 3.6. */
  readonly version: string;
}

/** Reads and verifies a whole snapshot file. Returns a `CheckedBackup` if Conclave wrote it. */
export async function readSnapshotStatus(
  file: string,
  onProgress: Progress,
): Promise<CheckedBackup | DatabaseStatus> {
  if (!isDatabase(file)) return readBackupFile(file);
  return withDatabase(file, async (database) => {
    return (await checkDatabase(database, onProgress)) ?? databaseStatus(database, onProgress);
  });
}

async function databaseStatus(
  database: EtcdDatabase,
  onProgress: Progress,
): Promise<DatabaseStatus> {
  if (database.hasChecksum) await database.verifyChecksum(onProgress);
  const liveKeys = new Set<ByteString>();
  let revision: Revision = 0;
  let hash = 0;
  for (const bucket of database.buckets) {
    hash = crc32c(encodeUtf8(bucket), hash);
    for await (const rows of database.rows(bucket, onProgress)) {
      for (const { key, value } of rows) {
        hash = crc32c(value, crc32c(key, hash));
        if (bucket !== EtcdBucket.key) continue;
        const { main, tombstone } = keyRevisionOf(database, key);
        revision = main;
        const name = toByteString(KeyValue.decode(value).key);
        if (tombstone) liveKeys.delete(name);
        else liveKeys.add(name);
      }
    }
  }
  const version = await database.value(EtcdBucket.meta, 'storageVersion');
  return {
    hash,
    revision,
    totalKey: liveKeys.size,
    totalSize: database.bytes,
    version: version === null ? '' : decodeUtf8(version),
  };
}
