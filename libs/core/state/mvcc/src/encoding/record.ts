/**
 * A record is one version of a key, encoded as an `mvccpb.KeyValue` with exactly the bytes that
 * etcd stores, sends and hashes. Fields are in order and zero fields are omitted. A tombstone holds
 * only the key. Reads copy records into responses without re-encoding them.
 */
import { type ByteString, EMPTY_BYTES, allocateValue, assert } from '@conclave/base';
import { sizeBigint, writeBigint } from '@conclave/wire';

const KEY = 0x0a;
const CREATE = 0x10;
const MOD = 0x18;
const VERSION = 0x20;
const VALUE = 0x2a;
const LEASE = 0x30;

function copy(out: Uint8Array, at: number, bytes: Uint8Array): number {
  const n = bytes.length;
  if (n > 48) out.set(bytes, at);
  else for (let i = 0; i < n; i++) out[at + i] = bytes[i] as number;
  return at + n;
}

/** Returns the size of the record of a put. */
export function recordSize(
  keyLength: number,
  create: number,
  mod: number,
  version: number,
  valueLength: number,
  lease: bigint,
): number {
  let size = 4 + varintSize(keyLength) + keyLength;
  size += varintSize(create) + varintSize(mod) + varintSize(version);
  if (valueLength > 0) size += 1 + varintSize(valueLength) + valueLength;
  return lease === 0n ? size : size + 1 + sizeBigint(lease);
}

/** Encodes the record of a put, allocated from `slab`. `create`, `mod` and `version` are >= 1. */
export function encodeRecord(
  slab: Slab,
  key: Uint8Array,
  create: number,
  mod: number,
  version: number,
  value: Uint8Array,
  lease: bigint,
): Uint8Array {
  const keyLength = key.length;
  const valueLength = value.length;
  const size = recordSize(keyLength, create, mod, version, valueLength, lease);
  const out = slab.allocate(size);
  out[0] = KEY;
  let at = copy(out, writeVarint(out, 1, keyLength), key);
  out[at] = CREATE;
  at = writeVarint(out, at + 1, create);
  out[at] = MOD;
  at = writeVarint(out, at + 1, mod);
  out[at] = VERSION;
  at = writeVarint(out, at + 1, version);
  if (valueLength > 0) {
    out[at] = VALUE;
    at = copy(out, writeVarint(out, at + 1, valueLength), value);
  }
  if (lease !== 0n) {
    out[at] = LEASE;
    at = writeBigint(lease, out, at + 1);
  }
  assert(at === size, 'encodeRecord: the record has the computed size');
  return out;
}

/** Encodes the record of a delete, allocated from `slab` if one is given. */
export function encodeTombstone(
  key: ByteString | Uint8Array,
  slab: Slab | null = null,
): Uint8Array {
  const { length } = key;
  const size = 1 + varintSize(length) + length;
  const out = slab === null ? new Uint8Array(size) : slab.cut(size);
  out[0] = KEY;
  const at = writeVarint(out, 1, length);
  if (typeof key !== 'string') out.set(key, at);
  else for (let i = 0; i < length; i++) out[at + i] = key.charCodeAt(i);
  return out;
}

/** Encodes the KeyValue of a delete event: the tombstone plus the revision of the deletion. */
export function encodeDeleted(tombstone: Uint8Array, mod: number): Uint8Array {
  const out = new Uint8Array(tombstone.length + 1 + varintSize(mod));
  out.set(tombstone, 0);
  out[tombstone.length] = MOD;
  writeVarint(out, tombstone.length + 1, mod);
  return out;
}

/** Reads the length prefix at `at`, and returns it with the offset that follows it. */
function lengthAt(record: Uint8Array, at: number): { length: number; at: number } {
  let length = 0;
  let unit = 1;
  for (;;) {
    const b = record[at++] as number;
    length += (b & 127) * unit;
    if (b < 128) return { length, at };
    unit *= 128;
  }
}

/**
 * Returns a view of the record's key. An empty record is a revision bump marker, which has the
 * empty key (see `BUMP_MARKER_KEY`).
 */
export function recordKey(record: Uint8Array): Uint8Array {
  if (record.length === 0) return EMPTY_BYTES;
  assert(record[0] === KEY, 'a record begins with its key');
  const head = lengthAt(record, 1);
  return record.subarray(head.at, head.at + head.length);
}

/** Returns a view of the record's value, which may be empty. */
export function recordValue(record: Uint8Array): Uint8Array {
  assert(record[0] === KEY, 'a record begins with its key');
  const head = lengthAt(record, 1);
  let at = head.at + head.length;
  while (at < record.length) {
    const tag = record[at++] as number;
    if (tag === VALUE) {
      const value = lengthAt(record, at);
      return record.subarray(value.at, value.at + value.length);
    }
    while ((record[at++] as number) >= 128);
  }
  return EMPTY_BYTES;
}

// Protobuf varints for non-negative safe integers.

/** Returns the encoded size of `n`, an integer in [0, 2^53). */
export function varintSize(n: number): number {
  let size = 1;
  while (n >= 128) {
    n = n < 0x80000000 ? n >>> 7 : Math.floor(n / 128);
    size++;
  }
  return size;
}

/** Writes `n`, an integer in [0, 2^53), at `at` and returns the end offset. */
export function writeVarint(out: Uint8Array, at: number, n: number): number {
  while (n >= 0x80000000) {
    out[at++] = (n % 128) | 128;
    n = Math.floor(n / 128);
  }
  while (n >= 128) {
    out[at++] = (n & 127) | 128;
    n >>>= 7;
  }
  out[at++] = n;
  return at;
}

/** Returns the size of a length-delimited field with a one-byte tag. */
export function bytesFieldSize(length: number): number {
  return 1 + varintSize(length) + length;
}

/** Writes a length-delimited field at `at` and returns the end offset. */
export function writeBytesField(
  out: Uint8Array,
  at: number,
  tag: number,
  bytes: Uint8Array,
): number {
  out[at] = tag;
  const start = writeVarint(out, at + 1, bytes.length);
  out.set(bytes, start);
  return start + bytes.length;
}

/** Reads consecutive varints from a row. */
export class VarintReader {
  bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  get done(): boolean {
    return this.at >= this.bytes.length;
  }

  /** Returns an integer in [0, 2^53), or NaN if the varint is truncated or too large. */
  next(): number {
    let n = 0;
    let unit = 1;
    for (let i = 0; i < 8; i++) {
      const b = this.bytes[this.at++];
      if (b === undefined) return Number.NaN;
      n += (b & 127) * unit;
      if (b < 128) return n <= Number.MAX_SAFE_INTEGER ? n : Number.NaN;
      unit *= 128;
    }
    return Number.NaN;
  }
}

/**
 * A bump allocator for records and responses.
 *
 * An array above 64 bytes is allocated outside the V8 heap, which costs several times more than
 * filling it. A view keeps its whole slab alive, so long-lived data is copied (caches.ts).
 */
const SLAB_BYTES = 64 * 1024;
const VIEW_BYTES_MAX = 16 * 1024;
/** V8 allocates arrays up to this size on its heap, which is cheaper than a view. */
const ON_HEAP_BYTES_MAX = 64;

export class Slab {
  #buffer = new ArrayBuffer(SLAB_BYTES);
  #used = 0;

  /** Returns `size` zeroed bytes that the caller owns. */
  allocate(size: number): Uint8Array {
    const isCut = size > ON_HEAP_BYTES_MAX && size <= VIEW_BYTES_MAX;
    return isCut ? this.cut(size) : allocateValue(size);
  }

  /**
   * Like `allocate`, but returns a view of the slab if it fits. Used for row keys: the engine's
   * binding needs a stable address, and V8 would move each on-heap array individually.
   */
  cut(size: number): Uint8Array {
    if (size > SLAB_BYTES) return new Uint8Array(size);
    if (this.#used + size > SLAB_BYTES) {
      this.#buffer = new ArrayBuffer(SLAB_BYTES);
      this.#used = 0;
    }
    const out = new Uint8Array(this.#buffer, this.#used, size);
    this.#used += size;
    return out;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const out = this.allocate(bytes.length);
    out.set(bytes);
    return out;
  }
}
