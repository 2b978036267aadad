/** Computes what `etcdutl snapshot status` prints. */
import * as fs from 'node:fs';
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

// Computes HashKV from a database file, as `etcdutl hashkv` does: CRC-32C of the bytes `key`,
// followed by the stored key versions in revision order. Of the versions at or below the compacted
// revision, only those that are still a key's value at the requested revision are included. If no
// key has a value, all are included.

export interface FileHash {
  readonly hash: number;
  readonly hashRevision: Revision;
  /** -1 if there has been no compaction. */
  readonly compactRevision: Revision;
}

/** A `revision` of 0 means the latest. */
export async function hashSnapshotFile(
  file: string,
  revision: number,
  onProgress: Progress,
): Promise<FileHash> {
  if (!fs.existsSync(file)) throw new Error(`stat ${file}: no such file or directory`);
  if (!isDatabase(file)) {
    const { head, end } = await readBackupFile(file);
    if (revision !== 0 && revision !== head.revision) {
      throw new Error(
        `${file} uses an older backup format that has a hash only for revision ${head.revision}; omit --rev`,
      );
    }
    const { compactRevision } = head;
    return { hash: end.hash ?? 0, hashRevision: head.revision, compactRevision };
  }
  return withDatabase(file, (database) => fileHash(database, revision, onProgress));
}

async function fileHash(
  database: EtcdDatabase,
  revision: Revision,
  onProgress: Progress,
): Promise<FileHash> {
  const compactRevision = Math.max(
    await database.compacted('finishedCompactRev'),
    await database.compacted('scheduledCompactRev'),
  );
  const { current, alive } = await findLiveVersions(database, revision === 0 ? Infinity : revision);
  const newest = Math.max(1, current, compactRevision);
  const hashRevision = revision === 0 ? newest : revision;
  if (hashRevision > newest) throw new Error('mvcc: required revision is a future revision');
  if (hashRevision < compactRevision) {
    throw new Error('mvcc: required revision has been compacted');
  }
  let hash = crc32c(encodeUtf8('key'));
  for await (const rows of database.rows(EtcdBucket.key, onProgress)) {
    for (const { key, value } of rows) {
      const at = keyRevisionOf(database, key);
      if (at.main > hashRevision) break;
      const isOld = at.main <= compactRevision;
      const isKept = alive.size === 0 ? !(at.tombstone && at.main === compactRevision) : false;
      if (isOld && !isKept && !alive.has(toByteString(key))) continue;
      hash = crc32c(value, crc32c(key, hash));
    }
  }
  return { hash, hashRevision, compactRevision };
}

interface LiveVersions {
  /** The revision of the last stored version. */
  readonly current: Revision;
  /** The bucket keys of the versions that are current at the requested revision. */
  readonly alive: ReadonlySet<ByteString>;
}

async function findLiveVersions(database: EtcdDatabase, revision: Revision): Promise<LiveVersions> {
  const values = new Map<ByteString, ByteString>();
  let current: Revision = 0;
  for await (const rows of database.rows(EtcdBucket.key)) {
    for (const { key, value } of rows) {
      const at = keyRevisionOf(database, key);
      current = at.main;
      if (at.main > revision) continue;
      const name = toByteString(KeyValue.decode(value).key);
      if (at.tombstone) values.delete(name);
      else values.set(name, toByteString(key));
    }
  }
  return { current, alive: new Set(values.values()) };
}
