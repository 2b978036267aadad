/**
 * Reads the buckets of a bbolt database file.
 *
 * The file is untrusted. Every page ID, length and offset is validated before use, and invalid data
 * produces an error result. See `BoltCursor` for why iteration always terminates.
 */
import { type ByteString, NUMBER_MAX, assertLe, toByteString } from '@conclave/base';
import { BoltCursor } from './cursor.js';
import {
  BUCKET_HEAD_BYTES,
  META_BYTES,
  type Meta,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  PAGE_HEAD_BYTES,
  WRITTEN_TRANSACTION,
  decodeMeta,
  readNumber,
} from './format.js';
import type { BoltBucket, BoltBytes, BoltError, BoltResult } from './types.js';

/** etcd has about a dozen. */
const BUCKETS_MAX = 1_000;

export class BoltFile {
  readonly #bytes: BoltBytes;
  readonly #meta: Meta;
  /** Sorted by name. */
  readonly buckets: ReadonlyMap<ByteString, BoltBucket>;

  private constructor(bytes: BoltBytes, meta: Meta, buckets: ReadonlyMap<ByteString, BoltBucket>) {
    this.#bytes = bytes;
    this.#meta = meta;
    this.buckets = buckets;
  }

  /** Finds the newest valid meta page and the buckets. */
  static open(bytes: BoltBytes): BoltResult<BoltFile> {
    const found = findMeta(bytes);
    if (!found.ok) return found;
    const meta = found.value;
    const buckets = readBuckets(bytes, meta);
    return buckets.ok ? { ok: true, value: new BoltFile(bytes, meta, buckets.value) } : buckets;
  }

  get pageBytes(): number {
    return this.#meta.pageBytes;
  }

  /** True if Conclave wrote the file (pages.ts) and etcd has not modified it since. */
  get isUnmodified(): boolean {
    // The older transaction is used if the newer meta page is corrupt.
    const { transaction } = this.#meta;
    return transaction === WRITTEN_TRANSACTION || transaction === WRITTEN_TRANSACTION - 1;
  }

  /** The size of the pages in use. In a snapshot, the SHA-256 follows. */
  get length(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  /** Returns a cursor at the start of a bucket. A missing bucket is empty. */
  rows(name: ByteString): BoltCursor {
    return new BoltCursor(this.#bytes, this.#meta, this.buckets.get(name) ?? null, false);
  }
}

function findMeta(bytes: BoltBytes): BoltResult<Meta> {
  const metas: Meta[] = [];
  const first = metaAt(bytes, 0);
  if (first !== null) metas.push(first);
  // Without the first meta page, the page size is unknown, so try each one.
  const sizes = first === null ? pageSizes() : [first.pageBytes];
  for (const pageBytes of sizes) {
    const meta = metaAt(bytes, pageBytes);
    if (meta?.pageBytes === pageBytes) metas.push(meta);
  }
  const [newest] = metas.sort((a, b) => b.transaction - a.transaction);
  if (newest === undefined) {
    return failure('not an etcd database file, or both meta pages are corrupt');
  }
  const { pageBytes, pages } = newest;
  if (!pageSizes().includes(pageBytes)) {
    return failure(
      `page size ${pageBytes} is not a power of two between ${PAGE_BYTES_MIN} and ${PAGE_BYTES_MAX}`,
    );
  }
  if (pages * pageBytes > bytes.length) {
    const wanted = pages >= NUMBER_MAX / pageBytes ? 'more' : String(pages * pageBytes);
    return failure(`the file is truncated: expected ${wanted} bytes, found ${bytes.length}`);
  }
  return { ok: true, value: newest };
}

function metaAt(bytes: BoltBytes, at: number): Meta | null {
  const length = PAGE_HEAD_BYTES + META_BYTES;
  return at + length > bytes.length ? null : decodeMeta(bytes.read(at, length));
}

/** Returns all supported page sizes in bytes. */
export function pageSizes(): number[] {
  const sizes: number[] = [];
  for (let size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) sizes.push(size);
  return sizes;
}

function readBuckets(
  bytes: BoltBytes,
  meta: Meta,
): BoltResult<ReadonlyMap<ByteString, BoltBucket>> {
  const buckets = new Map<ByteString, BoltBucket>();
  const root = { rootPage: meta.rootPage, inline: null };
  const cursor = new BoltCursor(bytes, meta, root, true);
  for (;;) {
    const rows = cursor.next();
    if (!rows.ok) return rows;
    if (rows.value.length === 0) return { ok: true, value: buckets };
    for (const { key, value } of rows.value) {
      const name = toByteString(key);
      if (value.length < BUCKET_HEAD_BYTES) return failure(`bucket ${name} is corrupt`);
      const view = new DataView(value.buffer, value.byteOffset, value.length);
      const rootPage = readNumber(view, 0);
      buckets.set(name, {
        rootPage,
        inline: rootPage === 0 ? value.slice(BUCKET_HEAD_BYTES) : null,
      });
    }
    if (buckets.size > BUCKETS_MAX) return failure('too many buckets for an etcd database');
  }
}

function failure(text: string): BoltError {
  return { ok: false, text };
}

assertLe(PAGE_HEAD_BYTES + META_BYTES, PAGE_BYTES_MIN, 'a meta page is one page');
