/**
 * Keys, ranges and namespace prefixes. Ranges are half-open, `[key, end)`, in etcd's notation: an empty
 * end selects one key, and `\0` means no upper bound.
 */
import {
  concatBytes,
  EMPTY_BYTES,
  decodeUtf8,
  encodeUtf8,
  prefixRangeEnd,
  toByteString,
} from '@conclave/base';
import type { KeyValue } from '@conclave/wire';
import type { Logger } from './calls/connection-state.js';
import { ClientError } from './client-error.js';
import { Entry } from './entry.js';
import { OwnedKeys } from './owned-keys.js';
import { warnOnce } from './usage-warnings.js';

/** A key. A string is encoded as UTF-8. */
export type Key = string | Uint8Array;
/** A value. A string is encoded as UTF-8. */
export type Value = string | Uint8Array;

/**
 * A range of keys, from `key` (inclusive) to `end` (exclusive). Create one with `prefix`, `from` or
 * `between`.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
}

const ZERO = new Uint8Array([0]);
/** What remains of a binary key in `Entry.key` and in the result of `textOf`. */
const UNDECODED = /[\ufffd\udc80-\udcff]/u;

/** Checks the type at run time, because JavaScript callers can pass anything. */
export function toBytes(text: string | Uint8Array): Uint8Array {
  if (typeof text === 'string') return encodeUtf8(text);
  if (ArrayBuffer.isView(text)) {
    // Other typed arrays are stored as their underlying bytes.
    const { buffer, byteOffset, byteLength } = text;
    return text.length === byteLength ? text : new Uint8Array(buffer, byteOffset, byteLength);
  }
  const kind = text === null ? 'null' : typeof text;
  throw new ClientError(
    'invalid-argument',
    `a key or value must be a string or a Uint8Array, got ${kind}; to store JSON, use client.key(name, json())`,
  );
}

/**
 * Decodes a key so that different keys give different strings. If it is not valid UTF-8, its bytes above
 * 0x7F become lone surrogates, which no valid key contains.
 */
export function textOf(key: Uint8Array): string {
  const text = decodeUtf8(key);
  if (!text.includes('\ufffd')) return text;
  const bytes = toByteString(key);
  if (toByteString(encodeUtf8(text)) === bytes) return text;
  return bytes.replace(/[\x80-\xff]/g, (byte) => String.fromCharCode(0xdc00 + byte.charCodeAt(0)));
}

/** The range of all keys that start with `start`. `prefix('')` selects every key. */
export function prefix(start: Key): KeyRange {
  const key = toBytes(start);
  return key.length === 0 ? { key: ZERO, end: ZERO } : { key, end: prefixRangeEnd(key) };
}

/** The range of all keys greater than or equal to `start`. */
export function from(start: Key): KeyRange {
  const key = toBytes(start);
  return { key: key.length === 0 ? ZERO : key, end: ZERO };
}

/** The range from `start` (inclusive) to `end` (exclusive). */
export function between(start: Key, end: Key): KeyRange {
  const [key, stop] = [toBytes(start), toBytes(end)];
  if (stop.length === 0) {
    throw new ClientError(
      'invalid-argument',
      'between(): end must not be empty; use from(key) for a range without an upper bound',
    );
  }
  return { key: key.length === 0 ? ZERO : key, end: stop };
}

function isRange(range: Key | KeyRange): range is KeyRange {
  return typeof range === 'object' && range !== null && 'end' in range;
}

/**
 * Translates between an application's keys and stored keys by adding or removing a namespace prefix. Every
 * request is built with it, so it also has what usage warnings need. Namespaces share those parts.
 */
export class KeySpace {
  readonly logger: Logger;
  readonly prefix: Uint8Array;
  readonly owned: OwnedKeys;

  constructor(logger: Logger = console, start: Uint8Array = EMPTY_BYTES, owned = new OwnedKeys()) {
    this.logger = logger;
    this.prefix = start;
    this.owned = owned;
  }

  withPrefix(start: Key): KeySpace {
    return new KeySpace(this.logger, concatBytes([this.prefix, toBytes(start)]), this.owned);
  }

  /** Logs a usage warning about a key. */
  warnOnce(key: Key, message: string): void {
    warnOnce(this.logger, message, typeof key === 'string' ? key : textOf(toBytes(key)));
  }

  /** Adds the prefix. */
  toStoredKey(key: Key): Uint8Array {
    if (typeof key === 'string' && UNDECODED.test(key)) {
      this.warnOnce(
        key,
        'it looks like binary data that was decoded as UTF-8; use entry.keyBytes, not entry.key',
      );
    }
    const bytes = toBytes(key);
    // An empty key stays empty, so that the server rejects it.
    const isUnchanged = this.prefix.length === 0 || bytes.length === 0;
    return isUnchanged ? bytes : concatBytes([this.prefix, bytes]);
  }

  toStoredRange(range: Key | KeyRange): KeyRange {
    if (!isRange(range)) return { key: this.toStoredKey(range), end: EMPTY_BYTES };
    if (this.prefix.length === 0) return range;
    const isOpen = range.end.length === 1 && range.end[0] === 0;
    return {
      // Prefix an empty start too, or the range would begin before the namespace.
      key: concatBytes([this.prefix, range.key]),
      end: isOpen ? prefixRangeEnd(this.prefix) : this.toStoredKey(range.end),
    };
  }

  /** True if a stored key is in this namespace. */
  has(key: Uint8Array): boolean {
    const { prefix: start } = this;
    return key.length >= start.length && start.every((byte, i) => key[i] === byte);
  }

  /** Removes the prefix. */
  stripPrefix(key: Uint8Array): Uint8Array {
    return this.prefix.length === 0 ? key : key.subarray(this.prefix.length);
  }

  toEntry(row: KeyValue): Entry {
    return new Entry(this.stripPrefix(row.key), row);
  }

  toEntryOrNull(row: KeyValue | null | undefined): Entry | null {
    return row == null ? null : this.toEntry(row);
  }
}
