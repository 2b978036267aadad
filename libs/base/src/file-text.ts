/**
 * The text of a file as people, editors and Windows save it: UTF-8 or UTF-16, with or without a byte-order
 * mark, lines ended by LF, CR LF or CR. Anything else is refused by name: a code page that is guessed
 * wrongly turns `Zürich` into another word, and a data directory into another, empty one.
 */
import { decodeUtf8, encodeUtf8 } from './utf8.js';

/** `text` has LF at the end of its lines and no byte-order mark; `reason` says what to do. */
export type FileText =
  | { readonly ok: true; readonly text: string }
  | { readonly ok: false; readonly reason: string };

const SAVE = 'save the file as UTF-8';

export function fileText(bytes: Uint8Array): FileText {
  const isLittle = bytes[0] === 0xff && bytes[1] === 0xfe;
  const isBig = bytes[0] === 0xfe && bytes[1] === 0xff;
  // Without a mark every other byte of UTF-16 is 0 where it holds a letter of a flag's name.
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

/** `low`: which byte of each pair is the lower one. */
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

/** Where the two begin to differ; -1 if they are the same. */
function firstDifference(a: Uint8Array, b: Uint8Array): number {
  const end = Math.max(a.length, b.length);
  for (let i = 0; i < end; i++) if (a[i] !== b[i]) return i;
  return -1;
}
