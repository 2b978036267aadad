/**
 * Iterates over a bucket's rows in key order, holding one page per tree level.
 *
 * It checks that keys strictly ascend, that no page below the root is empty, and that the depth is
 * at most `DEPTH_MAX`. Each leaf is therefore visited once, and iteration ends for any input.
 */
import { compareBytes } from '@conclave/base';
import {
  BUCKET_FLAG,
  ELEMENT_BYTES,
  type Meta,
  PAGE_HEAD_BYTES,
  PageFlag,
  readNumber,
} from './format.js';
import type { BoltBucket, BoltBytes, BoltError, BoltResult, BoltRow } from './types.js';

const ROWS_MAX = 1_000;
/** A batch ends with the row that reaches this size. */
const SLICE_BYTES_MAX = 1024 * 1024;
/** With at least two keys per page, no real tree is this deep. */
const DEPTH_MAX = 64;
/** The limit for a page with its overflow pages. It is far above any etcd request size. */
const PAGE_WITH_OVERFLOW_BYTES_MAX = 1024 * 1024 * 1024;

interface Page {
  /** 0 for the page of an inline bucket. */
  readonly id: number;
  readonly leaf: boolean;
  readonly count: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The index of the next element. */
  at: number;
}

export class BoltCursor {
  readonly #bytes: BoltBytes;
  readonly #meta: Meta;
  /** True for the file's root, whose rows are buckets. */
  readonly #buckets: boolean;
  readonly #path: Page[] = [];
  #begin: BoltBucket | null;
  #last: Uint8Array | null = null;
  #error: BoltError | null = null;

  constructor(bytes: BoltBytes, meta: Meta, bucket: BoltBucket | null, buckets: boolean) {
    this.#bytes = bytes;
    this.#meta = meta;
    this.#begin = bucket;
    this.#buckets = buckets;
  }

  /** Returns up to `rowsMax` rows and about 1 MiB, or none at the end. An error is permanent. */
  next(rowsMax: number = ROWS_MAX): BoltResult<readonly BoltRow[]> {
    const rows: BoltRow[] = [];
    let bytes = 0;
    while (this.#error === null && rows.length < rowsMax && bytes < SLICE_BYTES_MAX) {
      const row = this.#step();
      if (row === null) break;
      rows.push(row);
      bytes += row.key.length + row.value.length;
    }
    return this.#error ?? { ok: true, value: rows };
  }

  /** Returns the next row, or null at the end or on an error. */
  #step(): BoltRow | null {
    if (this.#begin !== null) {
      const { rootPage, inline } = this.#begin;
      this.#begin = null;
      if (inline === null) this.#enter(rootPage);
      else this.#push(0, inline);
    }
    while (this.#error === null) {
      const page = this.#path.at(-1);
      if (page === undefined) return null;
      if (page.at === page.count) this.#path.pop();
      else if (page.leaf) return this.#row(page, page.at++);
      else this.#enter(readNumber(page.view, PAGE_HEAD_BYTES + page.at++ * ELEMENT_BYTES + 8));
    }
    return null;
  }

  #enter(id: number): void {
    const { pageBytes, pages } = this.#meta;
    if (id < 2 || id >= pages) return this.#fail(id, 'is referenced but out of range');
    const head = this.#bytes.read(id * pageBytes, pageBytes);
    const view = new DataView(head.buffer, head.byteOffset, head.length);
    const overflow = view.getUint32(12, true);
    if (readNumber(view, 0) !== id) return this.#fail(id, 'has the wrong page ID');
    if (id + overflow >= pages) return this.#fail(id, 'extends past the end of the file');
    const length = (overflow + 1) * pageBytes;
    if (length > PAGE_WITH_OVERFLOW_BYTES_MAX) return this.#fail(id, 'exceeds the maximum size');
    this.#push(id, overflow === 0 ? head : this.#bytes.read(id * pageBytes, length));
  }

  #push(id: number, bytes: Uint8Array): void {
    if (bytes.length < PAGE_HEAD_BYTES) return this.#fail(id, 'has a truncated header');
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const flags = view.getUint16(8, true);
    const count = view.getUint16(10, true);
    const leaf = flags === PageFlag.leaf;
    if (!leaf && (flags !== PageFlag.branch || id === 0)) {
      return this.#fail(id, 'has an unexpected type');
    }
    if (PAGE_HEAD_BYTES + count * ELEMENT_BYTES > bytes.length) {
      return this.#fail(id, 'has too many elements for its size');
    }
    if (count === 0 && (!leaf || this.#path.length > 0)) return this.#fail(id, 'is empty');
    if (this.#path.length === DEPTH_MAX) return this.#fail(id, 'is part of a cycle');
    this.#path.push({ id, leaf, count, bytes, view, at: 0 });
  }

  #row({ id, bytes, view }: Page, index: number): BoltRow | null {
    const at = PAGE_HEAD_BYTES + index * ELEMENT_BYTES;
    const keyAt = at + view.getUint32(at + 4, true);
    const valueAt = keyAt + view.getUint32(at + 8, true);
    const end = valueAt + view.getUint32(at + 12, true);
    if (end > bytes.length) return this.#failRow(id, 'has an element that extends past its end');
    if ((view.getUint32(at, true) === BUCKET_FLAG) !== this.#buckets) {
      return this.#failRow(id, 'mixes buckets and keys, which etcd never does');
    }
    const key = bytes.subarray(keyAt, valueAt);
    if (this.#last !== null && compareBytes(this.#last, key) >= 0) {
      return this.#failRow(id, 'has keys out of order');
    }
    this.#last = key;
    return { key, value: bytes.subarray(valueAt, end) };
  }

  #failRow(id: number, text: string): null {
    this.#fail(id, text);
    return null;
  }

  #fail(id: number, text: string): void {
    const page = id === 0 ? 'an inline page' : `page ${id}`;
    this.#error = { ok: false, text: `the database is corrupt: ${page} ${text}` };
  }
}

/** Decodes the leaf page at the start of `bytes`. */
export function leafRows(bytes: Uint8Array): BoltResult<readonly BoltRow[]> {
  const nowhere = { length: 0, read: () => bytes };
  const meta = { pageBytes: 0, rootPage: 0, pages: 0, transaction: 0 };
  const bucket = { rootPage: 0, inline: bytes };
  return new BoltCursor(nowhere, meta, bucket, false).next();
}
