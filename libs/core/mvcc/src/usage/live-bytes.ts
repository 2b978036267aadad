/**
 * The size that a key counts towards a quota: the length of the key plus that of its value. It
 * excludes the revisions and the lease, so that rewriting a value of the same length never grows a
 * prefix. It is derived from the record size in the index, so counting reads no values.
 */
import type { ByteString } from '@conclave/base';
import { bytesFieldSize, idSize, varintSize } from '../encoding/varint.js';
import type { KeyHistory } from '../key-index/key-history.js';
import type { StoredVersion } from '../types.js';

/** `version` must not be a tombstone. This inverts the size computation of `encodeRecord`. */
export function liveBytes(key: ByteString, version: StoredVersion): number {
  const { size, create, main, lease } = version;
  const numbers = 3 + varintSize(create) + varintSize(main) + varintSize(version.version);
  const leaseField = lease === 0n ? 0 : 1 + idSize(lease);
  const valueField = size - bytesFieldSize(key.length) - numbers - leaseField;
  let length = Math.max(0, valueField - 2);
  while (length > 0 && bytesFieldSize(length) > valueField) length--;
  return key.length + length;
}

/** Returns the size of the key's newest version, or 0 if the key does not exist. */
export function currentBytes(history: KeyHistory | undefined): number {
  if (history === undefined || !history.alive) return 0;
  return liveBytes(history.key, history.stored(history.length - 1));
}
