/** What `etcdutl snapshot status` tells of an etcd's database, after all of it was read. */
import {
  type ByteString,
  type Revision,
  crc32c,
  decodeUtf8,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import { EtcdBucket, decodeKeyRevision } from '@conclave/bbolt';
import type { EtcdDatabase, Progress } from '@conclave/storage';
import { KeyValue } from '@conclave/wire';

export interface DatabaseStatus {
  /** CRC-32C over each bucket's name, and the keys and values in it. */
  readonly hash: number;
  readonly revision: Revision;
  /** Keys that are alive. */
  readonly totalKey: number;
  readonly totalSize: number;
  /** Of the storage; '' before etcd 3.6. */
  readonly version: string;
}

/** Throws an Error for the operator. */
export async function databaseStatus(
  database: EtcdDatabase,
  onProgress: Progress,
): Promise<DatabaseStatus> {
  if (database.hasSum) await database.compareSum(onProgress);
  const keys = new KeyCount(database);
  let hash = 0;
  for (const bucket of database.buckets) {
    hash = crc32c(encodeUtf8(bucket), hash);
    for await (const rows of database.rows(bucket, onProgress)) {
      for (const { key, value } of rows) {
        hash = crc32c(value, crc32c(key, hash));
        if (bucket === EtcdBucket.key) keys.add(key, value);
      }
    }
  }
  const version = await database.value(EtcdBucket.meta, 'storageVersion');
  return {
    hash,
    revision: keys.revision,
    totalKey: keys.alive,
    totalSize: database.bytes,
    version: version === null ? '' : decodeUtf8(version),
  };
}

class KeyCount {
  readonly #database: EtcdDatabase;
  readonly #alive = new Set<ByteString>();
  revision: Revision = 0;

  constructor(database: EtcdDatabase) {
    this.#database = database;
  }

  get alive(): number {
    return this.#alive.size;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const at = decodeKeyRevision(key);
    if (at === null)
      throw this.#database.refusal('the database is corrupt: a key version has no revision');
    this.revision = at.main;
    const name = toByteString(KeyValue.decode(value).key);
    if (at.tombstone) this.#alive.delete(name);
    else this.#alive.add(name);
  }
}
