/** Standard, padded base64, and unpadded base64url (RFC 4648). */
import { fromBase64, fromBase64url, toBase64, toBase64url } from '@exodus/bytes/base64.js';

export function encodeBase64(bytes: Uint8Array): string {
  return toBase64(bytes);
}

export function encodeBase64Url(bytes: Uint8Array): string {
  return toBase64url(bytes);
}

/** Returns null unless `text` is exactly what `encodeBase64` returns for some bytes. */
export function decodeBase64(text: string): Uint8Array | null {
  try {
    return fromBase64(text, { padding: true });
  } catch {
    return null;
  }
}

/** Returns null unless `text` is exactly what `encodeBase64Url` returns for some bytes. */
export function decodeBase64Url(text: string): Uint8Array | null {
  try {
    return fromBase64url(text);
  } catch {
    return null;
  }
}
