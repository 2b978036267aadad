/** Converts a key prefix to the end of its range. */
import { type ByteString, fromByteString, toByteString } from './bytes.js';

/** Returns the first key after all keys that start with `prefix`, or null if there is none. */
export function prefixEnd(prefix: ByteString): ByteString | null {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix.charCodeAt(i);
    if (byte < 0xff) return prefix.slice(0, i) + String.fromCharCode(byte + 1);
  }
  return null;
}

/** Returns the `range_end` that selects `prefix` in a request, where `\0` means no upper bound. */
export function prefixRangeEnd(prefix: Uint8Array): Uint8Array {
  return fromByteString(prefixEnd(toByteString(prefix)) ?? '\0');
}
