/**
 * Counts keys, versions and bytes by prefix, so that an operator can see what fills the store.
 *
 * The survey walks the key index in slices, so keys that are created or deleted during the walk may
 * or may not be counted. It reads no values, and counts bytes as quotas do.
 *
 * Up to `PREFIXES_MAX` prefixes are reported, and the rest are summed in `other`.
 */
import { type ByteString, yieldToBackground } from '@conclave/base';
import { type IndexReader, type KeyHistory, currentBytes, oldestRecordBytes } from '@conclave/mvcc';

const KEYS_PER_SLICE = 4_096;
const PREFIXES_MAX = 10_000;
const SLASH = '/';

/** Each key counts towards one prefix, so `a/` excludes `a/b/`, except in `total`. */
export interface PrefixSize {
  readonly prefix: ByteString;
  keys: number;
  /** Uncompacted versions, including tombstones. */
  versions: number;
  /** The size of the keys and their current values. It is exact; clients rely on the name. */
  bytesEstimate: number;
  /** The size of all other versions. */
  historyBytes: number;
  /** Includes nested prefixes, like the usage of a quota. The empty prefix has none. */
  readonly total: { keys: number; bytes: number; historyBytes: number };
}

export interface PrefixSizes {
  readonly keys: number;
  readonly versions: number;
  /** Sorted by key count, descending. */
  readonly prefixes: readonly PrefixSize[];
  /** Totals for the prefixes beyond `PREFIXES_MAX`. */
  readonly other: { readonly keys: number; readonly versions: number };
}

/** Returns the first `depth` path segments with a trailing slash. A leading slash is not one. */
export function prefixOf(key: ByteString, depth: number): ByteString {
  let end = key.startsWith(SLASH) ? 1 : 0;
  for (let i = 0; i < depth; i++) {
    const slash = key.indexOf(SLASH, end);
    if (slash < 0) break;
    end = slash + 1;
  }
  return key.slice(0, end);
}

export class PrefixSurvey {
  readonly #index: IndexReader;
  readonly #depth: number;
  readonly #done: (sizes: PrefixSizes) => void;
  readonly #sizes = new Map<ByteString, PrefixSize>();
  readonly #other = { keys: 0, versions: 0 };
  /** The prefix of the previous key, and the totals that its keys count towards. */
  #current: { readonly prefix: ByteString; readonly totals: PrefixSize['total'][] } | null = null;
  /** The totals of the prefixes that contain the previous key, some of which have no row yet. */
  #enclosing = new Map<ByteString, PrefixSize['total']>();
  #keys = 0;
  #versions = 0;

  constructor(index: IndexReader, depth: number, done: (sizes: PrefixSizes) => void) {
    this.#index = index;
    this.#depth = depth;
    this.#done = done;
  }

  start(): void {
    this.#slice('');
  }

  #slice(from: ByteString): void {
    const { revision, scheduler } = this.#index;
    const next = this.#index.walk(from, null, KEYS_PER_SLICE, (history) => {
      this.#count(history, history.aliveAt(revision) >= 0 ? 1 : 0);
      return true;
    });
    if (next !== null) return yieldToBackground(scheduler, () => this.#slice(next));
    const prefixes = [...this.#sizes.values()].sort((a, b) => b.keys - a.keys);
    this.#done({ keys: this.#keys, versions: this.#versions, prefixes, other: this.#other });
  }

  #count(history: KeyHistory, keys: number): void {
    const prefix = prefixOf(history.key, this.#depth);
    const bytes = currentBytes(history);
    const historyBytes = oldestRecordBytes(history, history.length - keys);
    this.#keys += keys;
    this.#versions += history.length;
    const totals = this.#totalsOf(prefix);
    for (const total of totals) {
      total.keys += keys;
      total.bytes += bytes;
      total.historyBytes += historyBytes;
    }
    let size = this.#sizes.get(prefix);
    if (size === undefined) {
      if (this.#sizes.size >= PREFIXES_MAX) {
        this.#other.keys += keys;
        this.#other.versions += history.length;
        return;
      }
      const total = totals[0] as PrefixSize['total'];
      size = { prefix, keys: 0, versions: 0, bytesEstimate: 0, historyBytes: 0, total };
      this.#sizes.set(prefix, size);
    }
    size.keys += keys;
    size.versions += history.length;
    size.bytesEstimate += bytes;
    size.historyBytes += historyBytes;
  }

  /** Returns the total of `prefix`, then those of its parents. Keys arrive in order. */
  #totalsOf(prefix: ByteString): readonly PrefixSize['total'][] {
    if (this.#current?.prefix === prefix) return this.#current.totals;
    const enclosing = new Map<ByteString, PrefixSize['total']>();
    for (let depth = this.#depth; depth >= 0; depth--) {
      const name = prefixOf(prefix, depth);
      if (enclosing.has(name) || (name === '' && prefix !== '')) continue;
      const known = this.#enclosing.get(name) ?? this.#sizes.get(name)?.total;
      enclosing.set(name, known ?? { keys: 0, bytes: 0, historyBytes: 0 });
    }
    this.#enclosing = enclosing;
    this.#current = { prefix, totals: [...enclosing.values()] };
    return this.#current.totals;
  }
}
