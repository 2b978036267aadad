/** Changes the storage version of a stopped etcd's data directory, as `etcdutl migrate` does. */
import { decodeUtf8, encodeUtf8, toByteString } from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import type { EtcdDatabase } from '@conclave/storage';
import { ClusterVersionSetRequest, RequestField, decodeInternalRaftRequest } from '@conclave/wire';
import { EtcdDirectory } from '../etcd-files/data-directory.js';
import { EtcdEntryType, isV2 } from '../etcd-files/logged-request.js';
import { rewriteDatabase } from './rewrite-database.js';

const VERSION_KEY = 'storageVersion';
/** The minor version of etcd that introduced the storage version. */
const FIRST_WITH_VERSION = 6;
export const STORAGE_MINOR_MIN = 5;

export interface StorageMigration {
  readonly dataDir: string;
  /** The target's minor version: 6 for etcd 3.6. */
  readonly minor: number;
  /** Downgrades even if the WAL has entries that are newer than the target. */
  readonly force: boolean;
}

/** Returns the previous minor version. Errors have etcdutl's messages. */
export async function migrateStorage({ dataDir, minor, force }: StorageMigration): Promise<number> {
  const directory = await EtcdDirectory.open({ dataDir, walDir: null }, () => undefined);
  try {
    const { database } = directory;
    if (database === null) throw new Error('an etcd v2 data directory has no storage version');
    const current = await storageMinor(database);
    if (current === minor) return current;
    const newest = highestClusterVersion(directory);
    if (minor < current && newest > minor && !force) {
      throw new Error(
        'cannot downgrade storage, WAL contains newer entries, as the target version ' +
          `(3.${minor}.0) is lower than the version (3.${newest}.0) detected from WAL logs`,
      );
    }
    const version = { key: encodeUtf8(VERSION_KEY), value: encodeUtf8(`3.${minor}.0`) };
    await rewriteDatabase(database, (bucket, rows) => {
      if (bucket !== EtcdBucket.meta) return rows;
      const others = rows.filter(({ key }) => toByteString(key) !== VERSION_KEY);
      if (minor < FIRST_WITH_VERSION) return others;
      const at = others.findIndex(({ key }) => toByteString(key) > VERSION_KEY);
      return others.toSpliced(at < 0 ? others.length : at, 0, version);
    });
    return current;
  } finally {
    directory.close();
  }
}

async function storageMinor(database: EtcdDatabase): Promise<number> {
  const value = await database.value(EtcdBucket.meta, VERSION_KEY);
  if (value !== null) return Number(/^3\.(\d+)/.exec(decodeUtf8(value))?.[1] ?? NaN);
  // etcd 3.5 added the term. Older data has to be run under 3.5 first.
  if ((await database.number(EtcdBucket.meta, 'term')) > 0) return STORAGE_MINOR_MIN;
  throw new Error('cannot detect storage schema version: missing term information');
}

/** Returns the highest minor cluster version that the WAL sets after its last snapshot. */
function highestClusterVersion({ wal }: EtcdDirectory): number {
  let newest = 0;
  for (
    let index = Math.max(wal.first, (wal.snapshot?.index ?? 0) + 1);
    index <= wal.last;
    index++
  ) {
    const { type, data } = wal.entry(index);
    if (type !== EtcdEntryType.NORMAL || data.length === 0 || isV2(data)) continue;
    const { field, body } = decodeInternalRaftRequest(data);
    if (field !== RequestField.CLUSTER_VERSION_SET) continue;
    const { ver } = ClusterVersionSetRequest.decode(body);
    newest = Math.max(newest, Number(/^3\.(\d+)/.exec(ver)?.[1] ?? 0));
  }
  return newest;
}
