/** Builds valid and invalid database files page by page. */
import { fnv1a64 } from '../format.js';
import type { BoltFile } from '../index.js';
import type { BoltBytes } from '../types.js';

export type Pair = readonly [key: string, value: string | Uint8Array];

const BRANCH = 1;
const LEAF = 2;

/** A page's ID and the file's page size. */
export interface PageBuilder {
  readonly id: number;
  readonly pageBytes: number;
}

export function leaf({ id, pageBytes }: PageBuilder, pairs: readonly Pair[], flags = 0): Buffer {
  const rows = pairs.map(([key, value]) => [Buffer.from(key), Buffer.from(value)] as const);
  const parts = [head(id, LEAF, rows.length)];
  let data = 16 * rows.length;
  rows.forEach(([key, value], i) => {
    const element = Buffer.alloc(16);
    element.writeUInt32LE(flags, 0);
    element.writeUInt32LE(data - 16 * i, 4);
    element.writeUInt32LE(key.length, 8);
    element.writeUInt32LE(value.length, 12);
    parts.push(element);
    data += key.length + value.length;
  });
  return whole([...parts, ...rows.flat()], pageBytes);
}

export function branch(
  { id, pageBytes }: PageBuilder,
  below: readonly (readonly [key: string, page: number])[],
): Buffer {
  const parts = [head(id, BRANCH, below.length)];
  let data = 16 * below.length;
  below.forEach(([key, page], i) => {
    const element = Buffer.alloc(16);
    element.writeUInt32LE(data - 16 * i, 0);
    element.writeUInt32LE(key.length, 4);
    element.writeBigUInt64LE(BigInt(page), 8);
    parts.push(element);
    data += key.length;
  });
  return whole([...parts, ...below.map(([key]) => Buffer.from(key))], pageBytes);
}

/** Encodes a bucket from its root page ID or its inline page. */
export function bucket(root: number | Buffer): Uint8Array {
  const value = Buffer.alloc(16);
  if (typeof root !== 'number') return Buffer.concat([value, root]);
  value.writeBigUInt64LE(BigInt(root));
  return value;
}

export function meta(pageBytes: number, root: number, pages: number, transaction: number): Buffer {
  const out = Buffer.alloc(pageBytes);
  out.writeBigUInt64LE(BigInt(transaction % 2), 0);
  out.writeUInt16LE(4, 8);
  out.writeUInt32LE(0xed0cdaed, 16);
  out.writeUInt32LE(2, 20);
  out.writeUInt32LE(pageBytes, 24);
  out.writeBigUInt64LE(BigInt(root), 32);
  out.writeBigUInt64LE(0xffffffffffffffffn, 48);
  out.writeBigUInt64LE(BigInt(pages), 56);
  out.writeBigUInt64LE(BigInt(transaction), 64);
  out.writeBigUInt64LE(fnv1a64(out.subarray(16, 72)), 72);
  return out;
}

/** Prepends two meta pages. The first of `pages`, page 2, is the root. */
export function file(pageBytes: number, pages: readonly Buffer[]): Buffer {
  const body = Buffer.concat(pages);
  const count = 2 + body.length / pageBytes;
  return Buffer.concat([meta(pageBytes, 2, count, 6), meta(pageBytes, 2, count, 5), body]);
}

export function bytesOf(buffer: Uint8Array): BoltBytes {
  return {
    length: buffer.length,
    read(at, length) {
      if (at + length > buffer.length) throw new Error(`read past the end, at ${at}`);
      return buffer.subarray(at, at + length);
    },
  };
}

/** Returns a bucket's rows as text, or the error message. */
export function rowsOf(from: BoltFile, name: string, rowsMax?: number): Pair[] | string {
  const cursor = from.rows(name);
  const out: Pair[] = [];
  for (;;) {
    const rows = cursor.next(rowsMax);
    if (!rows.ok) return rows.text;
    if (rows.value.length === 0) return out;
    for (const { key, value } of rows.value) {
      out.push([Buffer.from(key).toString('latin1'), Buffer.from(value).toString('latin1')]);
    }
  }
}

function head(id: number, flags: number, count: number): Buffer {
  const out = Buffer.alloc(16);
  out.writeBigUInt64LE(BigInt(id));
  out.writeUInt16LE(flags, 8);
  out.writeUInt16LE(count, 10);
  return out;
}

function whole(parts: readonly Buffer[], pageBytes: number): Buffer {
  const data = Buffer.concat(parts);
  const pages = Math.ceil(data.length / pageBytes);
  data.writeUInt32LE(pages - 1, 12);
  return Buffer.concat([data, Buffer.alloc(pages * pageBytes - data.length)]);
}
