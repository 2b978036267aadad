/**
 * The binary form of a version without its value. Index rows and the leaves of the key index both
 * use it. An index row is a format number followed by versions, each with these fields:
 *
 *     flags (1: tombstone, 2: lease)  main  sub  key length  key  [create  version]  [lease, 8 BE]
 *     record size  record CRC-32C (4 LE)
 *
 * Numbers are varints. A tombstone has no create revision or version. Format 1 lacks the last two
 * fields.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  type EngineRow,
  type Revision,
  crc32c,
  toByteString,
} from '@conclave/base';
import { DecodeError, KeyValue } from '@conclave/wire';
import type { StoredVersion, Version } from '../types.js';
import { VarintReader, varintSize, writeVarint } from './record.js';
import { FORMAT, rowIsTombstone, rowMain, rowSub } from './rows.js';

const HAS_TOMBSTONE = 1;
const HAS_LEASE = 2;
const LEASE_BYTES = 8;
const CRC_BYTES = 4;
/** An upper bound on the size of a version without its key. */
export const PACKED_OVERHEAD_MAX = 1 + 6 * 8 + LEASE_BYTES + CRC_BYTES;

/** Scratch space. Combining the bytes of a lease ID with bigint arithmetic is far slower. */
const leaseBytes = new DataView(new ArrayBuffer(LEASE_BYTES));

/** Describes the version that is stored as `record`. */
export function storedVersion(
  main: Revision,
  sub: number,
  create: Revision,
  version: number,
  lease: bigint,
  tombstone: boolean,
  record: Uint8Array,
): StoredVersion {
  const crc = crc32c(record) | 0;
  const size = record.length;
  if (tombstone) return { main, sub, create: 0, version: 0, lease: 0n, tombstone, crc, size };
  return { main, sub, create, version, lease, tombstone, crc, size };
}

/** Returns the key and version of a version row, or null if its record cannot be decoded. */
export function decodeVersionRow(
  row: EngineRow,
): { readonly key: ByteString; readonly version: StoredVersion } | null {
  try {
    const { key, createRevision: create, version, lease } = KeyValue.decode(row.value);
    const [main, sub, tombstone] = [rowMain(row.key), rowSub(row.key), rowIsTombstone(row.key)];
    return {
      key: toByteString(key),
      version: storedVersion(main, sub, create, version, lease, tombstone, row.value),
    };
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/** Writes a version at `at`, without the first `omit` bytes of its key, and returns the end offset. */
export function packVersion(
  out: Uint8Array,
  at: number,
  key: ByteString,
  version: StoredVersion,
  omit = 0,
): number {
  const { lease, tombstone } = version;
  out[at++] = (tombstone ? HAS_TOMBSTONE : 0) | (lease !== 0n ? HAS_LEASE : 0);
  at = writeVarint(out, at, version.main);
  at = writeVarint(out, at, version.sub);
  at = writeVarint(out, at, key.length - omit);
  for (let i = omit; i < key.length; i++) out[at++] = key.charCodeAt(i);
  if (!tombstone) {
    at = writeVarint(out, at, version.create);
    at = writeVarint(out, at, version.version);
  }
  if (lease !== 0n) {
    leaseBytes.setBigInt64(0, lease);
    for (let i = 0; i < LEASE_BYTES; i++) out[at++] = leaseBytes.getUint8(i);
  }
  return packRecordFields(out, at, version);
}

export function isPackedTombstone(bytes: Uint8Array, at: number): boolean {
  return ((bytes[at] as number) & HAS_TOMBSTONE) !== 0;
}

function packRecordFields(out: Uint8Array, at: number, { size, crc }: StoredVersion): number {
  at = writeVarint(out, at, size);
  for (let i = 0; i < CRC_BYTES; i++) out[at++] = crc >> (8 * i);
  return at;
}

/**
 * Compares `key` with that of the version at `at`, which omits the first `omitted` bytes of `key`. The
 * result is negative if `key` is smaller.
 */
export function comparePackedKey(
  key: ByteString,
  bytes: Uint8Array,
  at: number,
  omitted: number,
): number {
  while ((bytes[++at] as number) >= 128); // main
  while ((bytes[++at] as number) >= 128); // sub
  let length = 0;
  for (let shift = 0, byte = 128; byte >= 128; shift += 7) {
    byte = bytes[++at] as number;
    length |= (byte & 127) << shift;
  }
  at += 1 - omitted;
  length += omitted;
  const shared = length < key.length ? length : key.length;
  for (let i = omitted; i < shared; i++) {
    const difference = key.charCodeAt(i) - (bytes[at + i] as number);
    if (difference !== 0) return difference;
  }
  return key.length - length;
}

/** Decodes versions into its own fields, to avoid allocating an object for each. */
export class PackedVersion extends VarintReader implements StoredVersion {
  main: Revision = 0;
  sub = 0;
  create: Revision = 0;
  version = 0;
  lease = 0n;
  tombstone = false;
  crc = 0;
  size = 0;
  /** The version is `bytes[start, at)`. */
  start = 0;
  /** The stored part of the key. It follows the first `omitted` bytes of `prefix`. */
  keyStart = 0;
  keyEnd = 0;
  prefix: ByteString = '';
  omitted = 0;
  #wholeKey: Uint8Array = EMPTY_BYTES;
  /** `#wholeKey` begins with this many bytes of this string. */
  #copied = { prefix: '' as ByteString, length: 0 };

  constructor() {
    super(EMPTY_BYTES);
  }

  /** Creates a string on each access. */
  get key(): ByteString {
    if (this.omitted === 0) return toByteString(this.bytes, this.keyStart, this.keyEnd);
    return toByteString(this.keyBytes(), 0, this.keyLength);
  }

  get keyLength(): number {
    return this.omitted + this.keyEnd - this.keyStart;
  }

  /** Returns a buffer that begins with the whole key. The next call reuses it. */
  keyBytes(): Uint8Array {
    const { bytes, keyEnd, prefix, omitted } = this;
    const copied = this.#copied;
    if (this.keyLength > this.#wholeKey.length) {
      this.#wholeKey = new Uint8Array(2 * this.keyLength);
      copied.length = 0;
    }
    const out = this.#wholeKey;
    for (let i = copied.prefix === prefix ? copied.length : 0; i < omitted; i++)
      out[i] = prefix.charCodeAt(i);
    copied.prefix = prefix;
    copied.length = omitted;
    for (let i = this.keyStart, at = omitted; i < keyEnd; i++) out[at++] = bytes[i] as number;
    return out;
  }

  /** Returns a copy that stays valid when this object decodes another version. */
  copy(): Version {
    const { main, sub, create, version, lease, tombstone, size } = this;
    return { main, sub, create, version, lease, tombstone, size };
  }

  /** Decodes the version at `start`. Returns false if it is truncated or invalid. */
  read(bytes: Uint8Array, start: number): boolean {
    const flags = bytes[start] as number;
    this.bytes = bytes;
    this.start = start;
    this.at = start + 1;
    this.tombstone = (flags & HAS_TOMBSTONE) !== 0;
    this.main = this.next();
    this.sub = this.next();
    const length = this.next();
    this.keyStart = this.at;
    this.keyEnd = this.at += length;
    this.create = this.tombstone ? 0 : this.next();
    this.version = this.tombstone ? 0 : this.next();
    this.lease = (flags & HAS_LEASE) === 0 ? 0n : this.#readLease();
    this.size = this.next();
    let crc = 0;
    for (let i = 0; i < CRC_BYTES; i++) crc |= (bytes[this.at++] as number) << (8 * i);
    this.crc = crc;
    // An invalid varint is NaN, which fails both comparisons.
    const numbers = this.main + this.sub + this.create + this.version + this.size;
    return flags <= (HAS_TOMBSTONE | HAS_LEASE) && numbers >= 0 && this.at <= bytes.length;
  }

  /** Locates only the key of the valid version at `start`. */
  readKey(bytes: Uint8Array, start: number): void {
    let at = start;
    while ((bytes[++at] as number) >= 128); // main
    while ((bytes[++at] as number) >= 128); // sub
    this.bytes = bytes;
    this.at = at + 1;
    const length = this.next();
    this.keyStart = this.at;
    this.keyEnd = this.at + length;
  }

  /**
   * Returns a negative number if this version's key is smaller, and 0 if the keys are equal. Their
   * first `equal` bytes must be the same, and neither may omit any.
   */
  compareKey(other: PackedVersion, equal = 0): number {
    const { bytes, keyEnd } = this;
    const { bytes: otherBytes, keyEnd: otherEnd } = other;
    let at = this.keyStart + equal;
    let otherAt = other.keyStart + equal;
    for (; at < keyEnd && otherAt < otherEnd; at++, otherAt++) {
      const difference = (bytes[at] as number) - (otherBytes[otherAt] as number);
      if (difference !== 0) return difference;
    }
    return keyEnd - at - (otherEnd - otherAt);
  }

  /** Copies the version to `out` at `at`, without the first `omit` bytes of its key. Returns the end offset. */
  copyTo(out: Uint8Array, at: number, omit = 0): number {
    const { bytes, at: end, omitted, keyStart } = this;
    let i = this.start;
    if (omit !== omitted) {
      const lengthStart = keyStart - varintSize(this.keyEnd - keyStart);
      while (i < lengthStart) out[at++] = bytes[i++] as number;
      at = writeVarint(out, at, this.keyLength - omit);
      for (let k = omit; k < omitted; k++) out[at++] = this.prefix.charCodeAt(k);
      i = keyStart + Math.max(0, omit - omitted);
    }
    while (i < end) out[at++] = bytes[i++] as number;
    return at;
  }

  #readLease(): bigint {
    for (let i = 0; i < LEASE_BYTES; i++) leaseBytes.setUint8(i, this.bytes[this.at++] ?? 0);
    return leaseBytes.getBigInt64(0);
  }
}

/** Iterates over the versions of an index row. */
export class IndexRowReader {
  error: string | null;
  readonly #row: Uint8Array;
  readonly #version = new PackedVersion();
  #at = 1;

  constructor(row: Uint8Array) {
    this.#row = row;
    this.error = row[0] === FORMAT ? null : `index row: unknown format ${row[0] ?? 'none'}`;
  }

  /** Returns null at the end of the row, or after setting `error`. The result is reused. */
  next(): PackedVersion | null {
    if (this.error !== null || this.#at === this.#row.length) return null;
    if (!this.#version.read(this.#row, this.#at)) {
      this.error = `index row: invalid version at offset ${this.#at}`;
      return null;
    }
    this.#at = this.#version.at;
    return this.#version;
  }
}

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

  add(key: ByteString, version: StoredVersion): void {
    this.#reserve(PACKED_OVERHEAD_MAX + key.length);
    this.#at = packVersion(this.#bytes, this.#at, key, version);
    this.#count++;
  }

  /** A faster `add` for a tombstone whose key is `key[0, length)`. */
  addTombstone(key: Uint8Array, length: number, version: StoredVersion): void {
    this.#reserve(PACKED_OVERHEAD_MAX + length);
    const out = this.#bytes;
    out[this.#at] = HAS_TOMBSTONE;
    let at = writeVarint(out, this.#at + 1, version.main);
    at = writeVarint(out, at, version.sub);
    at = writeVarint(out, at, length);
    for (let i = 0; i < length; i++) out[at++] = key[i] as number;
    this.#at = packRecordFields(out, at, version);
    this.#count++;
  }

  copy(version: PackedVersion): void {
    this.#reserve(PACKED_OVERHEAD_MAX + version.keyLength);
    this.#at = version.copyTo(this.#bytes, this.#at);
    this.#count++;
  }

  /** Returns the row as a new array and resets the packer. */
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
