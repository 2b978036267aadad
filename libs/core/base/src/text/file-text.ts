/**
 * Decodes a text file in UTF-8 or UTF-16, with or without a byte order mark, and with any line
 * endings. Other encodings are rejected, because a wrong guess could change a path and select an
 * empty data directory.
 */
import { decodeUtf8, encodeUtf8 } from '../utf8.js';

/** `text` has LF line endings and no byte order mark. `reason` explains how to fix the file. */
export type FileText =
  | { readonly ok: true; readonly text: string }
  | { readonly ok: false; readonly reason: string };

const SAVE = 'save the file as UTF-8';

export function fileText(bytes: Uint8Array): FileText {
  const isLittle = bytes[0] === 0xff && bytes[1] === 0xfe;
  const isBig = bytes[0] === 0xfe && bytes[1] === 0xff;
  // Without a byte order mark, UTF-16 is recognized by the zero byte of its first ASCII character.
  const isBareLittle = bytes.length > 1 && bytes[0] !== 0 && bytes[1] === 0;
  const isBareBig = bytes.length > 1 && bytes[0] === 0 && bytes[1] !== 0;
  if (isLittle || isBig || isBareLittle || isBareBig) {
    return utf16(bytes, isLittle || isBareLittle ? 0 : 1);
  }
  const text = decodeUtf8(bytes);
  const at = firstDifference(bytes, encodeUtf8(text));
  if (at >= 0) {
    const byte = (bytes[at] as number).toString(16).padStart(2, '0');
    const line = lines(decodeUtf8(bytes, 0, at)).split('\n').length;
    return {
      ok: false,
      reason: `line ${line} contains the byte 0x${byte}, which is not valid UTF-8; ${SAVE}`,
    };
  }
  return checked(text);
}

/** `low` is the index of the low byte in each pair. */
function utf16(bytes: Uint8Array, low: 0 | 1): FileText {
  if (bytes.length % 2 !== 0) return { ok: false, reason: `the file is truncated UTF-16; ${SAVE}` };
  let text = '';
  for (let i = 0; i < bytes.length; i += 2) {
    const unit = (bytes[i + low] as number) | ((bytes[i + 1 - low] as number) << 8);
    text += String.fromCharCode(unit);
  }
  if (decodeUtf8(encodeUtf8(text)) !== text) {
    return { ok: false, reason: `the file is not valid UTF-16; ${SAVE}` };
  }
  return checked(text);
}

function checked(text: string): FileText {
  if (text.includes('\0')) return { ok: false, reason: `the file contains NUL bytes; ${SAVE}` };
  return { ok: true, text: lines(text.startsWith('\ufeff') ? text.slice(1) : text) };
}

function lines(text: string): string {
  return text.replace(/\r\n?/g, '\n');
}

/** Returns the first index at which the arrays differ, or -1. */
function firstDifference(a: Uint8Array, b: Uint8Array): number {
  const end = Math.max(a.length, b.length);
  for (let i = 0; i < end; i++) if (a[i] !== b[i]) return i;
  return -1;
}
