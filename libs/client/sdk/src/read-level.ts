/**
 * Lists one level of a prefix, for the SDK, the plain HTTP API and `conclavectl ls`. Keys that are equal up
 * to the first delimiter after the prefix form a folder.
 *
 * It sends Range requests at one revision, and starts each after the last key or folder that it has found.
 * Every request but the last finds a new entry, so the cost does not depend on the size of the folders.
 */
import { fromByteString, prefixEnd, toByteString } from '@conclave/base';
import type { KeyValue, RangeRequest, RangeResponse } from '@conclave/wire';

export interface LevelQuery {
  readonly prefix: Uint8Array;
  /** Not empty. */
  readonly delimiter: Uint8Array;
  /** The start of the prefix's range, or `next` of the previous page. */
  readonly key: Uint8Array;
  /** 0 is the current revision. */
  readonly revision: number;
  /** The page ends with the entry that reaches one of these limits. */
  readonly limit: number;
  readonly bytesMax?: number;
  readonly requestsMax?: number;
}

export interface LevelPage {
  /** In key order. A folder's name ends with the delimiter, and its `kv` is null. */
  readonly entries: readonly { readonly name: Uint8Array; readonly kv: KeyValue | null }[];
  readonly revision: number;
  /** The name of the next page's first entry, or null on the last page. */
  readonly next: Uint8Array | null;
}

export type LevelRange = Pick<RangeRequest, 'key' | 'rangeEnd' | 'revision' | 'limit'>;

/** A request reads this many keys for each entry that the previous one has found. */
const READ_AHEAD = 4;
const REQUEST_KEYS_MAX = 1_000;

export async function readLevel(
  query: LevelQuery,
  read: (range: LevelRange) => Promise<RangeResponse>,
): Promise<LevelPage> {
  const { limit, bytesMax = Infinity, requestsMax = Infinity } = query;
  const [prefix, delimiter] = [toByteString(query.prefix), toByteString(query.delimiter)];
  const rangeEnd = fromByteString(prefixEnd(prefix) ?? '\0');
  const entries: LevelPage['entries'][number][] = [];
  let { revision } = query;
  let from = toByteString(query.key);
  for (let requests = 1, found = 1, bytes = 0; ; requests++) {
    const keys = Math.min(READ_AHEAD * found, limit - entries.length + 1, REQUEST_KEYS_MAX);
    const response = await read({ key: fromByteString(from), rangeEnd, revision, limit: keys });
    if (revision <= 0) revision = response.header?.revision ?? 0;
    found = 0;
    for (const kv of response.kvs) {
      const key = toByteString(kv.key);
      if (key < from) continue;
      const at = key.indexOf(delimiter, prefix.length);
      const name = fromByteString(at < 0 ? key : key.slice(0, at + delimiter.length));
      if (entries.length >= limit || bytes >= bytesMax || requests > requestsMax)
        return { entries, revision, next: name };
      // A view of the response would retain the values of the skipped keys.
      entries.push({
        name,
        kv: at < 0 ? { ...kv, key: name, value: new Uint8Array(kv.value) } : null,
      });
      found++;
      bytes += name.length + (at < 0 ? kv.value.length : 0);
      const after = at < 0 ? `${key}\0` : prefixEnd(toByteString(name));
      // No key of the prefix follows a folder whose own bytes are all 0xFF.
      if (!after?.startsWith(prefix)) return { entries, revision, next: null };
      from = after;
    }
    if (!response.more || found === 0) return { entries, revision, next: null };
  }
}
