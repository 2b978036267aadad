/**
 * The format of this package's rows in the engine. The first byte of a key is the namespace:
 *
 *     'v' main(8 BE) '_' sub(8 BE) ['t']   a version's encoded KeyValue; 't' marks a tombstone
 *     'i' main(8 BE)                       index row: the versions of one batch, ending at `main`
 *     'i' main(8 BE) sub(8 BE)             index row: copied versions, ending at this one
 *     'k' revision(8 BE) seq(4 BE)         index rows written by the compaction at `revision`
 *     'c' name                             metadata: `format`, `scheduled`, `finished`, `copying`
 *
 * After the 'v', a version's key is identical to etcd's, as HashKV requires. The 'i' and 'k' rows
 * pack everything that the key index needs, so startup reads no values. A packed row has a format
 * number, followed by these fields for each version:
 *
 *     flags (1: tombstone, 2: lease)  main  sub  key length  key  [create  version]  [lease, 8 BE]
 *
 * Numbers are varints. A tombstone has no create revision or version.
 */
import {
  type ByteString,
  type EngineOp,
  type Revision,
  assert,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import type { Slab } from './slab.js';
import { VarintReader, writeVarint } from './varint.js';

export const FORMAT = 1;

export type EnginePut = Extract<EngineOp, { type: 'put' }>;

/** The namespace byte of version rows. */
export const VERSION_KIND = 0x76;
const INDEX = 0x69;
const KEYS = 0x6b;
const META = 0x63;

/** The namespace bytes that this package uses. */
export const STORE_KINDS: readonly number[] = [VERSION_KIND, INDEX, KEYS, META];

const UNDERSCORE = 0x5f;
const TOMBSTONE_MARK = 0x74;

function writeU64(out: Uint8Array, at: number, n: number): void {
  const high = Math.floor(n / 0x1_0000_0000);
  out[at] = high >>> 24;
  out[at + 1] = high >>> 16;
  out[at + 2] = high >>> 8;
  out[at + 3] = high;
  out[at + 4] = n >>> 24;
  out[at + 5] = n >>> 16;
  out[at + 6] = n >>> 8;
  out[at + 7] = n;
}

/** Returns a key of `size` bytes that starts with `kind` and `revision`. */
function revisionRow(kind: number, revision: Revision, size: number): Uint8Array {
  const out = new Uint8Array(size);
  out[0] = kind;
  writeU64(out, 1, revision);
  return out;
}

function readU64(bytes: Uint8Array, at: number): number {
  let n = 0;
  for (let i = 0; i < 8; i++) n = n * 256 + (bytes[at + i] as number);
  return n;
}

/** Returns the row key of a version, allocated from `slab` if one is given. */
export function versionRow(
  main: Revision,
  sub: number,
  tombstone: boolean,
  slab: Slab | null = null,
): Uint8Array {
  const size = tombstone ? 19 : 18;
  const out = slab === null ? new Uint8Array(size) : slab.cut(size);
  out[0] = VERSION_KIND;
  writeU64(out, 1, main);
  out[9] = UNDERSCORE;
  writeU64(out, 10, sub);
  if (tombstone) out[18] = TOMBSTONE_MARK;
  return out;
}

/** Returns the lower bound of a revision's version rows. */
export function versionRowsFrom(main: Revision): Uint8Array {
  return revisionRow(VERSION_KIND, main, 9);
}

/** Returns the smallest key after `row`. */
export function rowAfter(row: Uint8Array): Uint8Array {
  const out = new Uint8Array(row.length + 1);
  out.set(row);
  return out;
}

export function rowIsVersion(row: Uint8Array): boolean {
  return row[0] === VERSION_KIND && row.length >= 18;
}

/** Validates the format of a version row key that came from another store. */
export function isValidVersionRow(row: Uint8Array): boolean {
  if (!rowIsVersion(row) || row[9] !== UNDERSCORE) return false;
  return row.length === 18 || (row.length === 19 && row[18] === TOMBSTONE_MARK);
}

export function rowMain(row: Uint8Array): Revision {
  assert(rowIsVersion(row), 'a version row');
  return readU64(row, 1);
}

export function rowSub(row: Uint8Array): number {
  return readU64(row, 10);
}

export function rowIsTombstone(row: Uint8Array): boolean {
  return row.length === 19;
}

export function indexRow(main: Revision): Uint8Array {
  return revisionRow(INDEX, main, 9);
}

/** Sorts between `indexRow(main)` and `indexRow(main + 1)`. A revision may span several rows. */
export function copiedIndexRow(main: Revision, sub: number): Uint8Array {
  const out = revisionRow(INDEX, main, 17);
  writeU64(out, 9, sub);
  return out;
}

/** Returns one key range per namespace. Together they cover all rows of this package. */
export function allRows(): readonly { readonly lo: Uint8Array; readonly hi: Uint8Array }[] {
  return STORE_KINDS.map((kind) => {
    return { lo: new Uint8Array([kind]), hi: new Uint8Array([kind + 1]) };
  });
}

export function keysRow(revision: Revision, seq: number): Uint8Array {
  const out = revisionRow(KEYS, revision, 13);
  new DataView(out.buffer).setUint32(9, seq);
  return out;
}

export function metaRow(name: 'format' | 'scheduled' | 'finished' | 'copying'): Uint8Array {
  return encodeUtf8('c' + name);
}

/** Encodes the value of a metadata row. */
export function encodeNumber(n: number): Uint8Array {
  const out = new Uint8Array(8);
  writeU64(out, 0, n);
  return out;
}

/** Returns NaN if the bytes are not a valid `encodeNumber` result. */
export function decodeNumber(bytes: Uint8Array): number {
  const n = bytes.length === 8 ? readU64(bytes, 0) : Number.NaN;
  return n <= Number.MAX_SAFE_INTEGER ? n : Number.NaN;
}

const HAS_TOMBSTONE = 1;
const HAS_LEASE = 2;

/** Packs versions into an index row. */
export class VersionPacker {
  #bytes = new Uint8Array(256);
  #at = 1;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  get byteLength(): number {
    return this.#at;
  }

  add(
    key: ByteString,
    main: Revision,
    sub: number,
    create: Revision,
    version: number,
    lease: bigint,
    tombstone: boolean,
  ): void {
    const length = key.length;
    this.#reserve(1 + 5 * 8 + 8 + length);
    const out = this.#bytes;
    let at = this.#at;
    out[at++] = (tombstone ? HAS_TOMBSTONE : 0) | (lease !== 0n ? HAS_LEASE : 0);
    at = writeVarint(out, at, main);
    at = writeVarint(out, at, sub);
    at = writeVarint(out, at, length);
    for (let i = 0; i < length; i++) out[at + i] = key.charCodeAt(i);
    at += length;
    if (!tombstone) {
      at = writeVarint(out, at, create);
      at = writeVarint(out, at, version);
    }
    if (lease !== 0n) {
      let rest = BigInt.asUintN(64, lease);
      for (let i = 7; i >= 0; i--, rest >>= 8n) out[at + i] = Number(rest & 255n);
      at += 8;
    }
    this.#at = at;
    this.#count++;
  }

  /** Returns the packed row as a new array and resets the packer. */
  take(): Uint8Array {
    this.#bytes[0] = FORMAT;
    const row = this.#bytes.slice(0, this.#at);
    this.#at = 1;
    this.#count = 0;
    if (this.#bytes.length > 1 << 20) this.#bytes = new Uint8Array(256);
    return row;
  }

  #reserve(more: number): void {
    if (this.#at + more <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, this.#at + more));
    grown.set(this.#bytes.subarray(0, this.#at));
    this.#bytes = grown;
  }
}

/** Receives a version as separate arguments, to avoid allocating an object for each. */
export type VersionVisitor = (
  key: ByteString,
  main: Revision,
  sub: number,
  create: Revision,
  version: number,
  lease: bigint,
  tombstone: boolean,
) => void;

/** Calls `visit` for each version in a packed row. Returns an error message, or null. */
export function unpackVersions(row: Uint8Array, visit: VersionVisitor): string | null {
  if (row[0] !== FORMAT) return `index row: unknown format ${row[0] ?? 'none'}`;
  const reader = new VarintReader(row, 1);
  while (!reader.done) {
    const flags = row[reader.at++] as number;
    if (flags > (HAS_TOMBSTONE | HAS_LEASE)) return 'index row: unknown flags';
    const tombstone = (flags & HAS_TOMBSTONE) !== 0;
    const main = reader.next();
    const sub = reader.next();
    const length = reader.next();
    if (!(reader.at + length <= row.length)) return 'index row: truncated key';
    const key = toByteString(row, reader.at, reader.at + length);
    reader.at += length;
    const create = tombstone ? 0 : reader.next();
    const version = tombstone ? 0 : reader.next();
    let lease = 0n;
    if ((flags & HAS_LEASE) !== 0) {
      if (reader.at + 8 > row.length) return 'index row: truncated lease ID';
      for (let i = 0; i < 8; i++) lease = (lease << 8n) | BigInt(row[reader.at++] as number);
      lease = BigInt.asIntN(64, lease);
    }
    if (!(main + sub + create + version >= 0)) return 'index row: invalid number';
    visit(key, main, sub, create, version, lease, tombstone);
  }
  return null;
}
