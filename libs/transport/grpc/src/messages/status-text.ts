/**
 * Percent-encodes `grpc-message`: `%` and every UTF-8 byte outside printable ASCII. Leading and
 * trailing spaces are also encoded, because RFC 9113 section 8.2.1 forbids them.
 */
import { encodeUtf8 } from '@conclave/base';

const HEX = '0123456789ABCDEF';

function isPlain(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c < 0x20 || c > 0x7e || c === 0x25) return false;
  }
  return !text.startsWith(' ') && !text.endsWith(' ');
}

/** Returns `text` itself if it needs no encoding. */
export function encodeStatusText(text: string): string {
  if (isPlain(text)) return text;
  const bytes = encodeUtf8(text);
  let out = '';
  for (let i = 0; i < bytes.length; i++) {
    const b = bytes[i] as number;
    const isEdge = i === 0 || i === bytes.length - 1;
    if (b < 0x20 || b > 0x7e || b === 0x25 || (b === 0x20 && isEdge)) {
      out += `%${HEX[b >> 4]}${HEX[b & 15]}`;
    } else {
      out += String.fromCharCode(b);
    }
  }
  return out;
}
