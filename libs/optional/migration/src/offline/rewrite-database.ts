/**
 * Rewrites an etcd database without its free pages. The new file is written next to the old one and
 * renamed once it is durable, so a crash leaves the old file intact.
 *
 * Conclave's own bucket is dropped; storage's `conclave-bucket.ts` explains why it would be
 * invalid in the new file.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type EngineRow, decodeUtf8, encodeUtf8, toByteString } from '@conclave/base';
import {
  EtcdBucket,
  PAGE_BYTES,
  type PageRef,
  encodeBranches,
  encodeLeaf,
  encodeMetaPages,
  encodeRoot,
} from '@conclave/bbolt';
import { CONCLAVE_BUCKET } from '@conclave/snapshot';
import { type EtcdDatabase, NODE_FS, type Progress, writeAllSync } from '@conclave/storage';
import { ClusterVersionSetRequest, RequestField, decodeInternalRaftRequest } from '@conclave/wire';
import { renameDurablySync } from '@conclave/storage/files';
import { EtcdDirectory } from '../etcd-files/data-directory.js';
import { EtcdEntryType, isV2 } from '../etcd-files/logged-request.js';
import { withDatabase } from '../etcd-files/open-database.js';

const META_PAGES = 2;
/** The maximum number of rows in one leaf page. */
const LEAF_ROWS = 1_000;

/** Returns the rows to write in place of `rows`. */
export type RowTransform = (bucket: string, rows: readonly EngineRow[]) => readonly EngineRow[];

/** `database` stays open, on the old file. */
export async function rewriteDatabase(
  database: EtcdDatabase,
  change: RowTransform,
  onProgress: Progress = () => undefined,
): Promise<void> {
  const part = `${database.path}.part`;
  const fd = fs.openSync(part, 'w', 0o600);
  try {
    let next = META_PAGES;
    const put = (bytes: Uint8Array): number => {
      const page = next;
      writeAllSync(NODE_FS, fd, bytes, page * PAGE_BYTES);
      next += bytes.length / PAGE_BYTES;
      return page;
    };
    const roots = new Map<string, number | null>();
    for (const bucket of database.buckets) {
      if (bucket === CONCLAVE_BUCKET) continue;
      const leaves: PageRef[] = [];
      for await (const rows of database.rows(bucket, onProgress)) {
        const changed = change(bucket, rows);
        for (let at = 0; at < changed.length; at += LEAF_ROWS) {
          const some = changed.slice(at, at + LEAF_ROWS);
          leaves.push({ key: (some[0] as EngineRow).key, page: put(encodeLeaf(next, some)) });
        }
      }
      const tree = leaves.length === 0 ? null : encodeBranches(next, leaves);
      for (const branch of tree?.pages ?? []) put(branch);
      roots.set(bucket, tree?.root ?? null);
    }
    const root = put(encodeRoot(next, roots));
    writeAllSync(NODE_FS, fd, encodeMetaPages(root, next), 0);
    fs.fsyncSync(fd);
    renameDurablySync(part, database.path);
  } catch (error) {
    fs.rmSync(part, { force: true });
    throw error;
  } finally {
    fs.closeSync(fd);
  }
}

/** Defragments a stopped etcd's database. Returns its path and its sizes in bytes. */
export async function defragmentDataDirectory(
  dataDir: string,
  onProgress: Progress,
): Promise<{ readonly file: string; readonly before: number; readonly after: number }> {
  const file = path.join(dataDir, 'member', 'snap', 'db');
  const before = fs.statSync(file).size;
  await withDatabase(file, (database) =>
    rewriteDatabase(database, (_bucket, rows) => rows, onProgress),
  );
  return { file, before, after: fs.statSync(file).size };
}

// Changes the storage version of a stopped etcd's data directory, as `etcdutl migrate` does.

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
  const first = Math.max(wal.first, (wal.snapshot?.index ?? 0) + 1);
  for (let index = first; index <= wal.last; index++) {
    const { type, data } = wal.entry(index);
    if (type !== EtcdEntryType.NORMAL || data.length === 0 || isV2(data)) continue;
    const { field, body } = decodeInternalRaftRequest(data);
    if (field !== RequestField.CLUSTER_VERSION_SET) continue;
    const { ver } = ClusterVersionSetRequest.decode(body);
    newest = Math.max(newest, Number(/^3\.(\d+)/.exec(ver)?.[1] ?? 0));
  }
  return newest;
}
