/**
 * Encodes request header blocks (RFC 7541). Fields that calls share are added to the dynamic table
 * and then take one byte each. A value that changes with every call, such as a trace ID, is sent as
 * a literal, so that it evicts nothing. Short blocks are cached by method.
 *
 * Blocks must be sent in the order in which they are encoded.
 */
import { assertLe, type Metadata } from '@conclave/base';

import {
  CONTENT_TYPE,
  FIELD_OVERHEAD_BYTES,
  STATIC_COUNT,
  TABLE_BYTES_DEFAULT,
  timeoutText,
  writeInteger,
  writeText,
} from '@conclave/grpc';

const INDEXED = 0x80;
const INCREMENTAL_INDEXING = 0x40;
const METHOD_POST = 0x83;
const SCHEME_HTTP = 0x86;
const SCHEME_HTTPS = 0x87;
/** The static table indexes of the names that requests use. */
const NAME_INDEX: Readonly<Record<string, number>> = Object.freeze({
  ':authority': 1,
  ':path': 4,
  authorization: 23,
  'content-type': 31,
  'user-agent': 58,
});

/** The approximate header list size of the fields that the transport adds. */
const OWN_BYTES = 400;
/** An upper bound for the encoded lengths of a field's name and value. */
const FIELD_BYTES = 16;
/** Larger fields are not indexed, because they would evict the others. */
const INDEXED_BYTES_MAX = 512;
/** Only short, mostly indexed blocks are cached. */
const CACHED_BYTES_MAX = 24;
const CACHED_BLOCKS_MAX = 100;
const SEEN_MAX = 100;

/** The transport's own headers. As in other gRPC clients, metadata cannot override them. */
const RESERVED_NAMES = new Set(
  (
    'te content-type grpc-timeout grpc-encoding grpc-status grpc-message host connection ' +
    'keep-alive proxy-connection transfer-encoding upgrade'
  ).split(' '),
);
const NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;
const VALUE = /^[\t\x20-\x7e\x80-\xff]*$/;

export interface OutgoingHeaders {
  readonly method: string;
  readonly metadata: Metadata;
  readonly timeoutMs: number | null;
}

interface Entry {
  readonly value: string;
  /** The insertion order. */
  readonly serial: number;
}

interface CachedBlock {
  readonly timeoutMs: number | null;
  /** Alternating names and values. */
  readonly metadata: readonly string[];
  readonly tableChanges: number;
  readonly bytes: Uint8Array;
}

export class RequestEncoder {
  /** `bytes[0, length)` is the most recently encoded block. */
  bytes = new Uint8Array(256);
  length = 0;
  readonly #authority: string;
  readonly #scheme: number;
  /** Keyed by name. Paths are keyed by value, which starts with a slash and so cannot collide. */
  readonly #entries = new Map<string, Entry>();
  /** The dynamic table, oldest first. `key` refers to `#entries`. */
  readonly #table: { readonly key: string; readonly serial: number; readonly bytes: number }[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_DEFAULT;
  #newest = 0;
  #tableChanges = 0;
  #isResized = false;
  /** The last value of each name. A value is indexed when it repeats. */
  readonly #seen = new Map<string, string>();
  readonly #cache = new Map<string, CachedBlock>();
  #listBytesMax = Number.POSITIVE_INFINITY;

  constructor(authority: string, isSecure: boolean) {
    this.#authority = authority;
    this.#scheme = isSecure ? SCHEME_HTTPS : SCHEME_HTTP;
  }

  /** Applies the server's SETTINGS_HEADER_TABLE_SIZE. */
  limitTable(bytes: number): void {
    if (bytes >= this.#tableBytesMax) return;
    this.#tableBytesMax = bytes;
    this.#isResized = true;
    this.#tableChanges++;
    this.#shrinkTo(bytes);
  }

  /** Applies the server's SETTINGS_MAX_HEADER_LIST_SIZE. */
  limitList(bytes: number): void {
    this.#listBytesMax = bytes;
    this.#cache.clear();
  }

  /** Encodes a header block and returns null, or returns an error message for invalid metadata. */
  encode(headers: OutgoingHeaders): string | null {
    const cached = this.#cache.get(headers.method);
    if (cached !== undefined && this.#isSame(cached, headers)) {
      this.bytes.set(cached.bytes);
      this.length = cached.bytes.length;
      return null;
    }
    const error = this.#validate(headers.metadata);
    if (error !== null) return error;
    const changes = this.#tableChanges;
    this.#write(headers);
    if (changes === this.#tableChanges && this.length <= CACHED_BYTES_MAX) this.#store(headers);
    return null;
  }

  #isSame(cached: CachedBlock, headers: OutgoingHeaders): boolean {
    const { metadata } = cached;
    if (cached.tableChanges !== this.#tableChanges || cached.timeoutMs !== headers.timeoutMs)
      return false;
    if (headers.metadata.size * 2 !== metadata.length) return false;
    if (metadata.length === 0) return true;
    let at = 0;
    for (const [name, value] of headers.metadata) {
      if (metadata[at] !== name || metadata[at + 1] !== value) return false;
      at += 2;
    }
    return true;
  }

  #store({ method, metadata, timeoutMs }: OutgoingHeaders): void {
    if (this.#cache.size >= CACHED_BLOCKS_MAX) this.#cache.clear();
    const bytes = this.bytes.slice(0, this.length);
    const flat = [...metadata].flat();
    this.#cache.set(method, { timeoutMs, metadata: flat, tableChanges: this.#tableChanges, bytes });
  }

  #validate(metadata: Metadata): string | null {
    let bytes = metadata.size === 0 ? 0 : OWN_BYTES;
    for (const [name, value] of metadata) {
      bytes += name.length + value.length + FIELD_OVERHEAD_BYTES;
      const isFine = NAME.test(name.toLowerCase()) && (name.endsWith('-bin') || VALUE.test(value));
      if (!isFine && !name.startsWith(':')) {
        return `metadata ${JSON.stringify(name)} contains characters that are not allowed in a header`;
      }
    }
    if (bytes <= this.#listBytesMax) return null;
    return `metadata size of ${bytes} bytes exceeds the server's limit of ${this.#listBytesMax}`;
  }

  #write({ method, metadata, timeoutMs }: OutgoingHeaders): void {
    this.length = 0;
    if (this.#isResized) {
      this.#isResized = false;
      this.length = writeInteger(this.bytes, 0, 5, 0x20, this.#tableBytesMax);
    }
    this.bytes[this.length++] = METHOD_POST;
    this.bytes[this.length++] = this.#scheme;
    this.#field(':path', method, method, true);
    this.#field(':authority', this.#authority, ':authority', true);
    this.#field('te', 'trailers', 'te', true);
    this.#field('content-type', CONTENT_TYPE, 'content-type', true);
    if (!metadata.has('user-agent')) this.#field('user-agent', 'conclave', 'user-agent', true);
    if (timeoutMs !== null) {
      this.#field('grpc-timeout', timeoutText(timeoutMs), 'grpc-timeout', false);
    }
    for (const [given, value] of metadata) {
      const name = given.toLowerCase();
      if (RESERVED_NAMES.has(name) || name.startsWith(':')) continue;
      const text = name.endsWith('-bin') ? Buffer.from(value, 'latin1').toString('base64') : value;
      this.#field(name, text, name, false);
    }
  }

  #field(name: string, value: string, key: string, isStable: boolean): void {
    this.#reserve(name.length + value.length + FIELD_BYTES);
    const entry = this.#entries.get(key);
    if (entry !== undefined && entry.value === value) {
      const index = STATIC_COUNT + 1 + this.#newest - entry.serial;
      this.length = writeInteger(this.bytes, this.length, 7, INDEXED, index);
      return;
    }
    const shouldIndex = isStable || this.#wasSeen(name, value);
    const size = name.length + value.length + FIELD_OVERHEAD_BYTES;
    const isIndexed = shouldIndex && size <= Math.min(this.#tableBytesMax, INDEXED_BYTES_MAX);
    const index = Object.hasOwn(NAME_INDEX, name) ? (NAME_INDEX[name] as number) : 0;
    this.length = isIndexed
      ? writeInteger(this.bytes, this.length, 6, INCREMENTAL_INDEXING, index)
      : writeInteger(this.bytes, this.length, 4, 0, index);
    if (index === 0) this.length = writeText(this.bytes, this.length, name);
    this.length = writeText(this.bytes, this.length, value);
    if (isIndexed) this.#insert(key, value, size);
  }

  #wasSeen(name: string, value: string): boolean {
    if (this.#seen.get(name) === value) return true;
    if (this.#seen.size >= SEEN_MAX) this.#seen.clear();
    this.#seen.set(name, value);
    return false;
  }

  /** Evicts the oldest entries as the server does (RFC 7541 section 4.4). */
  #insert(key: string, value: string, bytes: number): void {
    this.#shrinkTo(this.#tableBytesMax - bytes);
    const serial = ++this.#newest;
    this.#entries.set(key, { value, serial });
    this.#table.push({ key, serial, bytes });
    this.#tableBytes += bytes;
    this.#tableChanges++;
    assertLe(this.#tableBytes, this.#tableBytesMax, 'the table is within its bound');
  }

  #shrinkTo(bytes: number): void {
    while (this.#tableBytes > bytes) {
      const oldest = this.#table.shift();
      if (oldest === undefined) return;
      this.#tableBytes -= oldest.bytes;
      // The key may now belong to a newer entry.
      if (this.#entries.get(oldest.key)?.serial === oldest.serial) this.#entries.delete(oldest.key);
    }
  }

  /** Grows the buffer to hold `bytes` more. */
  #reserve(bytes: number): void {
    if (this.length + bytes <= this.bytes.length) return;
    const grown = new Uint8Array((this.length + bytes) * 2);
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }
}
