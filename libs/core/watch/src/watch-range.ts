import { type ByteString, toByteString } from '@conclave/base';
import type { KeyGlob, KeyRange } from '@conclave/mvcc';

/**
 * The range of a create request, by etcd's rules. An empty key means the lowest key, an empty end
 * selects only the key, and an end of one zero byte selects all keys from the key on.
 *
 * `watchRange` returns null for an empty range, and narrows a multi-key range to `glob`.
 */
export interface WatchRange {
  readonly key: ByteString;
  /** Exclusive. Null means unbounded, and '' selects only `key`. */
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

/** Converts a watch range to the store's representation. */
export function toKeyRange({ key, end }: WatchRange): KeyRange {
  return { key, end: end === '' ? `${key}\0` : end };
}
