/** Base64 by what browsers and Node have alike: values may be megabytes. */
import { fromByteString, toByteString } from '@conclave/base';

declare function btoa(bytes: string): string;
declare function atob(text: string): string;

export function encodeBase64(bytes: Uint8Array): string {
  return btoa(toByteString(bytes));
}

/** Null: it is none, or not as `encodeBase64` writes it. */
export function decodeBase64(text: string): Uint8Array | null {
  try {
    const bytes = atob(text);
    return btoa(bytes) === text ? fromByteString(bytes) : null;
  } catch {
    return null;
  }
}
