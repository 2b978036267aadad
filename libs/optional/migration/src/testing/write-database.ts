/** Writes small databases in etcd's format, with one leaf page per bucket. */
import * as fs from 'node:fs';
import { type EngineRow, compareBytes, encodeUtf8 } from '@conclave/base';
import { EtcdBucket, PAGE_BYTES, encodeLeaf, encodeMetaPages, encodeRoot } from '@conclave/bbolt';

const FIRST_PAGE = 2;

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
  buckets: Readonly<Partial<Record<keyof typeof EtcdBucket, readonly EngineRow[]>>>,
): void {
  const pages: Uint8Array[] = [];
  const roots = new Map<string, number | null>();
  let next = FIRST_PAGE;
  for (const [name, bucket] of Object.entries(EtcdBucket)) {
    const rows = [...(buckets[name as keyof typeof EtcdBucket] ?? [])];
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
