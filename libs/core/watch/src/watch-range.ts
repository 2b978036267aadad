import { type ByteString, toByteString } from '@conclave/base';
import type { KeyGlob, KeyRange } from '@conclave/mvcc';

/**
 * The keys a create request asks for, by etcd's rules: no key means the lowest key, no end just the key, an
 * end of one zero byte everything from the key on. Null: empty range.
 *
 * Of a range with more than one key, `glob` leaves the part in which keys can match.
 */
export interface WatchRange {
  readonly key: ByteString;
  /** Half-open; null to the end of all keys; '' for just `key`. */
  readonly end: ByteString | null;
}

export function watchRange(
  keyBytes: Uint8Array,
  rangeEnd: Uint8Array,
  glob: KeyGlob | null = null,
): WatchRange | null {
  const key = keyBytes.length === 0 ? '\0' : toByteString(keyBytes);
  if (rangeEnd.length === 0) return { key, end: '' };
  const end = rangeEnd.length === 1 && rangeEnd[0] === 0 ? null : toByteString(rangeEnd);
  if (end !== null && end <= key) return null;
  return glob === null ? { key, end } : glob.within({ key, end });
}

/** The same range as the store names it. */
export function keysOf({ key, end }: WatchRange): KeyRange {
  return { key, end: end === '' ? `${key}\0` : end };
}
