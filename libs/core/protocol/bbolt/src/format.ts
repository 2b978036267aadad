/**
 * The bbolt file format. All numbers are little-endian.
 *
 *     page     id u64, flags u16, count u16, overflow u32 (extra pages); then one of:
 *     meta     magic u32, version u32, page size u32, flags u32, root page u64, sequence u64,
 *              freelist page u64, first unused page u64, transaction u64, FNV-1a-64 of the above
 *     branch   elements of pos u32, key size u32, page u64; then the keys
 *     leaf     elements of flags u32, pos u32, key size u32, value size u32; then keys and values
 *
 * A bucket's value is its root page u64 and sequence u64. If the root is 0, an inline leaf page
 * follows. `pos` is the offset from an element to its key, and the value follows the key.
 */
import { NUMBER_MAX } from '@conclave/base';

export const PAGE_HEAD_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_HEAD_BYTES = 16;
export const META_BYTES = 64;

/** The page size is a power of two, taken from the machine that created the file. */
export const PAGE_BYTES_MIN = 4_096;
export const PAGE_BYTES_MAX = 65_536;

export const PageFlag = { branch: 1, leaf: 2, meta: 4, freelist: 16 } as const;
/** Marks a leaf element whose value is a bucket. */
export const BUCKET_FLAG = 1;

export const META_MAGIC = 0xed0cdaed;
export const META_VERSION = 2;

/**
 * The transaction ID of files that Conclave writes. etcd never reaches it on its own. If etcd
 * modifies the file, the ID increases, and defragmentation resets it to near 0.
 */
export const WRITTEN_TRANSACTION = 2 ** 44;

/** The contents of a valid meta page. */
export interface Meta {
  readonly pageBytes: number;
  readonly rootPage: number;
  /** The number of pages in use, which is also the first unused ID. */
  readonly pages: number;
  readonly transaction: number;
}

/** Returns null if the bytes are not a valid meta page. */
export function decodeMeta(bytes: Uint8Array): Meta | null {
  if (bytes.length < PAGE_HEAD_BYTES + META_BYTES) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset + PAGE_HEAD_BYTES, META_BYTES);
  if (view.getUint32(0, true) !== META_MAGIC || view.getUint32(4, true) !== META_VERSION) {
    return null;
  }
  const summed = bytes.subarray(PAGE_HEAD_BYTES, PAGE_HEAD_BYTES + META_BYTES - 8);
  if (view.getBigUint64(56, true) !== fnv1a64(summed)) return null;
  return {
    pageBytes: view.getUint32(8, true),
    rootPage: readNumber(view, 16),
    pages: readNumber(view, 40),
    transaction: readNumber(view, 48),
  };
}

/** Reads a u64, clamped to `NUMBER_MAX`, which is never a valid page ID. */
export function readNumber(view: DataView, at: number): number {
  const number = view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
  return Math.min(number, NUMBER_MAX);
}

export function fnv1a64(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
