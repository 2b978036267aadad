/**
 * The keys and ranges of one request that overlap the configured prefixes.
 *
 * The list has a bounded size. Entries beyond the limit are merged into one range that contains all of
 * them, so padding a transaction cannot remove a key from the log.
 */
import type { ByteString } from '@conclave/base';
import { KEY_BYTES_MAX, keyField } from './json-fields.js';

/** `list` returns the names or the number of keys, but no values. */
export type KeyOperation = 'get' | 'list' | 'put' | 'delete' | 'compare' | 'watch';

/** The `rangeEnd` that selects all keys from `key` on. */
export const NO_END = '\0';

/** Keeps the longest possible line below the journal's limit of 48 KiB. */
const LIST_BYTES_MAX = 24 * 1024;

export class KeyList {
  readonly #prefixes: readonly ByteString[];
  #json = '';
  /** The size of `#json` in UTF-8, or 0 until there is a second entry. */
  #bytes = 0;
  #hasLongKey = false;
  /** A null `end` is the end of the key space. */
  #omitted: { count: number; key: ByteString; end: ByteString | null } | null = null;

  constructor(prefixes: readonly ByteString[]) {
    this.#prefixes = prefixes;
  }

  get isEmpty(): boolean {
    return this.#json === '';
  }

  /** `key` and `rangeEnd` are as in a RangeRequest. `fields` are further JSON fields of the entry. */
  add(op: KeyOperation, key: ByteString, rangeEnd: ByteString, fields = ''): void {
    if (!this.#overlaps(key, rangeEnd)) return;
    if (this.#omitted !== null) return this.#omit(key, rangeEnd);
    const entry = `{"op":"${op}"${this.#rangeFields(key, rangeEnd)}${fields}}`;
    if (this.#json === '') return void (this.#json = entry);
    this.#bytes = (this.#bytes || Buffer.byteLength(this.#json)) + 1 + Buffer.byteLength(entry);
    if (this.#bytes > LIST_BYTES_MAX) this.#omit(key, rangeEnd);
    else this.#json += `,${entry}`;
  }

  /** Returns the `keys` and `truncated` fields of a line, or '' if the list is empty. */
  format(): string {
    if (this.#json === '') return '';
    if (this.#omitted === null) {
      return `,"keys":[${this.#json}]${this.#hasLongKey ? ',"truncated":true' : ''}`;
    }
    const { count, key, end } = this.#omitted;
    const rest = `{"op":"omitted"${this.#rangeFields(key, end ?? NO_END)},"count":${count}}`;
    return `,"keys":[${this.#json},${rest}],"truncated":true`;
  }

  #overlaps(key: ByteString, rangeEnd: ByteString): boolean {
    for (const prefix of this.#prefixes) {
      if (key.startsWith(prefix)) return true;
      if (key < prefix && (rangeEnd === NO_END || rangeEnd > prefix)) return true;
    }
    return this.#prefixes.length === 0;
  }

  #rangeFields(key: ByteString, rangeEnd: ByteString): string {
    if (key.length > KEY_BYTES_MAX || rangeEnd.length > KEY_BYTES_MAX) this.#hasLongKey = true;
    return keyField('key', key) + (rangeEnd === '' ? '' : keyField('rangeEnd', rangeEnd));
  }

  #omit(key: ByteString, rangeEnd: ByteString): void {
    const end = rangeEnd === NO_END ? null : rangeEnd > key ? rangeEnd : `${key}\0`;
    const omitted = (this.#omitted ??= { count: 0, key, end });
    omitted.count++;
    if (key < omitted.key) omitted.key = key;
    if (omitted.end !== null && (end === null || end > omitted.end)) omitted.end = end;
  }
}
