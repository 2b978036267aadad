/**
 * Encodes bbolt pages. The caller assigns page IDs, typically leaves first, then branches, then the
 * root. Only the two meta pages at the start of the file need the root's ID and the page count.
 *
 * A leaf may have any size, because etcd splits the leaves that it modifies. A branch element's key
 * must be the first key of its child, because etcd uses it to find the element.
 */
import { type ByteString, EMPTY_BYTES, assert, assertLe, fromByteString } from '@conclave/base';
import {
  BUCKET_FLAG,
  BUCKET_HEAD_BYTES,
  ELEMENT_BYTES,
  META_BYTES,
  META_MAGIC,
  META_VERSION,
  PAGE_HEAD_BYTES,
  PageFlag,
  WRITTEN_TRANSACTION,
  fnv1a64,
} from './format.js';
import type { BoltRow } from './types.js';

/** The page size of written files, which is the most common one. */
export const PAGE_BYTES = 4_096;

const COUNT_MAX = 0xffff;
/** No freelist is stored. etcd rebuilds it by scanning, as it does for its own files. */
const NO_FREELIST = 0xffff_ffff_ffff_ffffn;

/** A page and the first key in its subtree. */
export interface PageRef {
  readonly key: Uint8Array;
  readonly page: number;
}

/** Rewrites a key by replacing its first `skip` bytes with `prefix`. */
export interface KeyRewrite {
  readonly prefix: Uint8Array;
  readonly skip: number;
}

const AS_GIVEN: KeyRewrite = { prefix: EMPTY_BYTES, skip: 0 };

export function rewriteKey(form: KeyRewrite, key: Uint8Array): Uint8Array {
  const out = new Uint8Array(form.prefix.length + key.length - form.skip);
  writeKey(form, key, out, 0);
  return out;
}

/** Keys are short, so a loop is much cheaper than creating a view. */
function writeKey(
  { prefix, skip }: KeyRewrite,
  key: Uint8Array,
  out: Uint8Array,
  at: number,
): void {
  let to = at;
  for (let i = 0; i < prefix.length; i++) out[to++] = prefix[i] as number;
  for (let i = skip; i < key.length; i++) out[to++] = key[i] as number;
}

/** Returns the bytes that a row takes in a leaf, which also needs `PAGE_HEAD_BYTES`. */
export function rowBytes({ key, value }: BoltRow, form = AS_GIVEN): number {
  return ELEMENT_BYTES + form.prefix.length + key.length - form.skip + value.length;
}

/** Encodes pages 0 and 1. `pages` is the total page count, including these two. */
export function encodeMetaPages(rootPage: number, pages: number): Uint8Array {
  const out = new Uint8Array(2 * PAGE_BYTES);
  for (const id of [0, 1]) {
    const at = id * PAGE_BYTES;
    writeHead(out, at, id, PageFlag.meta, 0, 0);
    const view = new DataView(out.buffer, at + PAGE_HEAD_BYTES, META_BYTES);
    view.setUint32(0, META_MAGIC, true);
    view.setUint32(4, META_VERSION, true);
    view.setUint32(8, PAGE_BYTES, true);
    view.setBigUint64(16, BigInt(rootPage), true);
    view.setBigUint64(32, NO_FREELIST, true);
    view.setBigUint64(40, BigInt(pages), true);
    // A transaction is stored in meta page (ID mod 2), so the newest is on page 0.
    view.setBigUint64(48, BigInt(WRITTEN_TRANSACTION - id), true);
    const summed = new Uint8Array(out.buffer, at + PAGE_HEAD_BYTES, META_BYTES - 8);
    view.setBigUint64(56, fnv1a64(summed), true);
  }
  return out;
}

/** Encodes the leaf with ID `page`, padded to whole pages. Rows must be sorted by key. */
export function encodeLeaf(
  page: number,
  rows: readonly BoltRow[],
  form = AS_GIVEN,
  flags = 0,
): Uint8Array {
  let length = PAGE_HEAD_BYTES;
  for (const row of rows) length += rowBytes(row, form);
  const { prefix, skip } = form;
  const out = wholePages(length, page, PageFlag.leaf, rows.length);
  const view = new DataView(out.buffer);
  let element = PAGE_HEAD_BYTES;
  let at = element + ELEMENT_BYTES * rows.length;
  for (const { key, value } of rows) {
    const keyBytes = prefix.length + key.length - skip;
    view.setUint32(element, flags, true);
    view.setUint32(element + 4, at - element, true);
    view.setUint32(element + 8, keyBytes, true);
    view.setUint32(element + 12, value.length, true);
    element += ELEMENT_BYTES;
    writeKey(form, key, out, at);
    at += keyBytes;
    out.set(value, at);
    at += value.length;
  }
  assert(at === length, 'the leaf has the computed size');
  return out;
}

/** The branch pages of a tree, in the order of their IDs, and the ID of its root. */
export interface Branches {
  readonly pages: readonly Uint8Array[];
  readonly root: number;
}

/**
 * Builds the branch pages above a sequence of pages. The lowest level is encoded as its children
 * are added, so that `finish` is fast even for a very large tree.
 */
export class BranchBuilder {
  /** Each has at least two children, so the tree narrows. `finish` sets their IDs. */
  readonly #full: { readonly key: Uint8Array; readonly bytes: Uint8Array }[] = [];
  #children: PageRef[] = [];
  #bytes = PAGE_HEAD_BYTES;

  get isEmpty(): boolean {
    return this.#children.length === 0;
  }

  /** Children must be added in key order. */
  add(child: PageRef): void {
    const more = ELEMENT_BYTES + child.key.length;
    if (this.#children.length >= 2 && this.#bytes + more > PAGE_BYTES) {
      this.#full.push(this.#encodeChildren());
      this.#children = [];
      this.#bytes = PAGE_HEAD_BYTES;
    }
    this.#children.push(child);
    this.#bytes += more;
  }

  /** Returns all levels, with IDs from `page` on. */
  finish(page: number): Branches {
    assert(!this.isEmpty, 'a tree has leaves');
    if (this.#full.length === 0 && this.#children.length === 1) {
      return { pages: [], root: (this.#children[0] as PageRef).page };
    }
    const level = [...this.#full, this.#encodeChildren()];
    const above = new BranchBuilder();
    let next = page;
    for (const { key, bytes } of level) {
      new DataView(bytes.buffer).setBigUint64(0, BigInt(next), true);
      above.add({ key, page: next });
      next += bytes.length / PAGE_BYTES;
    }
    const { pages, root } = above.finish(next);
    return { pages: [...level.map(({ bytes }) => bytes), ...pages], root };
  }

  #encodeChildren(): { readonly key: Uint8Array; readonly bytes: Uint8Array } {
    return { key: (this.#children[0] as PageRef).key, bytes: encodeBranch(this.#children) };
  }
}

/** Encodes the branch pages above `below`, with IDs from `page` on. */
export function encodeBranches(page: number, below: readonly PageRef[]): Branches {
  const builder = new BranchBuilder();
  for (const child of below) builder.add(child);
  return builder.finish(page);
}

/** Encodes the file's root. Each bucket maps to its root page, or to null if it is empty. */
export function encodeRoot(
  page: number,
  buckets: ReadonlyMap<ByteString, number | null>,
): Uint8Array {
  const names = [...buckets.keys()].sort((a, b) => (a < b ? -1 : 1));
  const rows = names.map((name) => {
    const root = buckets.get(name) ?? null;
    return { key: fromByteString(name), value: root === null ? emptyBucket() : bucketAt(root) };
  });
  return encodeLeaf(page, rows, AS_GIVEN, BUCKET_FLAG);
}

function bucketAt(root: number): Uint8Array {
  const value = new Uint8Array(BUCKET_HEAD_BYTES);
  new DataView(value.buffer).setBigUint64(0, BigInt(root), true);
  return value;
}

function emptyBucket(): Uint8Array {
  const value = new Uint8Array(BUCKET_HEAD_BYTES + PAGE_HEAD_BYTES);
  writeHead(value, BUCKET_HEAD_BYTES, 0, PageFlag.leaf, 0, 0);
  return value;
}

/** The page's own ID is left 0. */
function encodeBranch(below: readonly PageRef[]): Uint8Array {
  let length = PAGE_HEAD_BYTES;
  for (const { key } of below) length += ELEMENT_BYTES + key.length;
  const out = wholePages(length, 0, PageFlag.branch, below.length);
  const view = new DataView(out.buffer);
  let element = PAGE_HEAD_BYTES;
  let at = element + ELEMENT_BYTES * below.length;
  for (const { key, page: child } of below) {
    view.setUint32(element, at - element, true);
    view.setUint32(element + 4, key.length, true);
    view.setBigUint64(element + 8, BigInt(child), true);
    element += ELEMENT_BYTES;
    out.set(key, at);
    at += key.length;
  }
  return out;
}

function wholePages(length: number, page: number, flags: number, count: number): Uint8Array {
  assertLe(count, COUNT_MAX, 'elements of a page');
  const pages = Math.ceil(length / PAGE_BYTES);
  const out = new Uint8Array(pages * PAGE_BYTES);
  writeHead(out, 0, page, flags, count, pages - 1);
  return out;
}

function writeHead(
  out: Uint8Array,
  at: number,
  page: number,
  flags: number,
  count: number,
  overflow: number,
): void {
  const view = new DataView(out.buffer, out.byteOffset + at, PAGE_HEAD_BYTES);
  view.setBigUint64(0, BigInt(page), true);
  view.setUint16(8, flags, true);
  view.setUint16(10, count, true);
  view.setUint32(12, overflow, true);
}
