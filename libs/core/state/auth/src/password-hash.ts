/** Decodes the password hash in a log entry. This is an apply rule, so the accepted texts must not change. */
import { fromByteString } from '@conclave/base';

// This function exists in every JavaScript runtime, but the ECMAScript types omit it.
declare function atob(text: string): string;

const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/**
 * Returns null unless `text` is padded base64. Unlike `decodeBase64`, but like etcd, it ignores the
 * unused bits of the last digit.
 */
export function decodePasswordHash(text: string): Uint8Array | null {
  return text.length % 4 === 0 && BASE64.test(text) ? fromByteString(atob(text)) : null;
}
