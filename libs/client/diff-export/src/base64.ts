/** Base64 through APIs that both browsers and Node.js provide. Values may be several megabytes. */
import { fromByteString, toByteString } from '@conclave/base';

declare function btoa(bytes: string): string;
declare function atob(text: string): string;

export function encodeBase64(bytes: Uint8Array): string {
  return btoa(toByteString(bytes));
}

/** Returns null unless `text` is canonical, padded base64. */
export function decodeBase64(text: string): Uint8Array | null {
  try {
    const bytes = atob(text);
    return btoa(bytes) === text ? fromByteString(bytes) : null;
  } catch {
    return null;
  }
}
