/**
 * The layout of etcd's database file (bbolt): constants, the meta pages, and where things stand in a page.
 *
 *     page     id u64, flags u16, count u16, overflow u32 (pages that follow and belong to it); then by flags
 *     meta     magic u32, version u32, page size u32, flags u32, root page u64, sequence u64,
 *              freelist page u64, first unused page u64, transaction u64, FNV-1a-64 of the 56 bytes before
 *     branch   elements of pos u32, key size u32, page u64; keys
 *     leaf     elements of flags u32, pos u32, key size u32, value size u32; keys and values
 *     bucket   root page u64, sequence u64; root 0: its one leaf page follows in the value itself
 *
 * Little-endian. `pos` counts from the beginning of its element to the key; the value follows the key.
 */
import { NUMBER_MAX } from '@conclave/base';

export const PAGE_HEAD_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_HEAD_BYTES = 16;
export const META_BYTES = 64;

/** Page sizes are powers of two: those of the machines that made the files. */
export const PAGE_BYTES_MIN = 4_096;
export const PAGE_BYTES_MAX = 65_536;

export const PageFlag = { branch: 1, leaf: 2, meta: 4, freelist: 16 } as const;
/** Of a leaf element whose value is a bucket. */
export const BUCKET_FLAG = 1;

export const META_MAGIC = 0xed0cdaed;
export const META_VERSION = 2;

/**
 * The transaction of a file that was written here: so large that no etcd counts up to it. One that goes
 * on with the file counts from there; one that copies it (defragmentation) begins near 0.
 */
export const WRITTEN_TRANSACTION = 2 ** 44;

/** What a valid meta page says. */
export interface Meta {
  readonly pageBytes: number;
  readonly rootPage: number;
  /** Pages in use: the first unused id. */
  readonly pages: number;
  readonly transaction: number;
}

/** Of the page at `at`; null: it is no valid meta page. */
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

/** Above what a number can hold it is no id of any page, and the largest number says that as well. */
export function readNumber(view: DataView, at: number): number {
  const number = view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
  return Math.min(number, NUMBER_MAX);
}

export function fnv1a64(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
