/**
 * Rewrites an etcd database without its free pages. The new file is written next to the old one and
 * renamed once it is durable, so a crash leaves the old file intact.
 *
 * Conclave's own bucket is dropped; storage's `conclave-bucket.ts` explains why it would be
 * invalid in the new file.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { EngineRow } from '@conclave/base';
import {
  PAGE_BYTES,
  type PageRef,
  encodeBranches,
  encodeLeaf,
  encodeMetaPages,
  encodeRoot,
} from '@conclave/bbolt';
import { CONCLAVE_BUCKET } from '@conclave/snapshot';
import {
  type EtcdDatabase,
  NODE_FS,
  type Progress,
  syncDirectorySync,
  writeAllSync,
} from '@conclave/storage';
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
    fs.renameSync(part, database.path);
  } catch (error) {
    fs.rmSync(part, { force: true });
    throw error;
  } finally {
    fs.closeSync(fd);
  }
  syncDirectorySync(NODE_FS, path.dirname(database.path));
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
