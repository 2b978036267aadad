/** Writes small databases in etcd's format, with one leaf page per bucket. */
import * as fs from 'node:fs';
import { type EngineRow, compareBytes, encodeUtf8 } from '@conclave/base';
import { EtcdBucket, PAGE_BYTES, encodeLeaf, encodeMetaPages, encodeRoot } from '@conclave/bbolt';
import { CONCLAVE_BUCKET } from '@conclave/snapshot';

const FIRST_PAGE = 2;

type BucketName = keyof typeof EtcdBucket | typeof CONCLAVE_BUCKET;

export function textRow(key: string, value: Uint8Array): EngineRow {
  return { key: encodeUtf8(key), value };
}

/** Encodes a number in eight bytes, as the `meta` bucket stores indexes. */
export function numberBytes(n: number): Uint8Array {
  const out = new Uint8Array(8);
  new DataView(out.buffer).setBigUint64(0, BigInt(n));
  return out;
}

export function writeDatabase(
  file: string,
  buckets: Readonly<Partial<Record<BucketName, readonly EngineRow[]>>>,
): void {
  const pages: Uint8Array[] = [];
  const roots = new Map<string, number | null>();
  let next = FIRST_PAGE;
  const own = CONCLAVE_BUCKET in buckets ? { [CONCLAVE_BUCKET]: CONCLAVE_BUCKET } : {};
  for (const [name, bucket] of Object.entries({ ...EtcdBucket, ...own })) {
    const rows = [...(buckets[name as BucketName] ?? [])];
    roots.set(bucket, rows.length === 0 ? null : next);
    if (rows.length === 0) continue;
    const leaf = encodeLeaf(
      next,
      rows.sort((a, b) => compareBytes(a.key, b.key)),
    );
    pages.push(leaf);
    next += leaf.length / PAGE_BYTES;
  }
  const root = encodeRoot(next, roots);
  const all = next + root.length / PAGE_BYTES;
  fs.writeFileSync(file, Buffer.concat([encodeMetaPages(next, all), ...pages, root]));
}
