/**
 * Decodes a text file in UTF-8, or in UTF-16 with a byte order mark, with any line endings. Other
 * encodings are rejected, because a wrong guess could change a path and select an empty data
 * directory.
 */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

// This class exists in every JavaScript runtime, but the ECMAScript types omit it.
declare class TextDecoder {
  constructor(label: string, options?: { fatal: boolean });
  decode(bytes: Uint8Array): string;
}

/** `text` has LF line endings and no byte order mark. `reason` explains how to fix the file. */
export type FileText =
  | { readonly ok: true; readonly text: string }
  | { readonly ok: false; readonly reason: string };

const SAVE = 'save the file as UTF-8';
const LINE_END = /\r\n?|\n/;

/** Completes a sentence about a file or a line that contains U+0000. */
export const CONTAINS_NUL = `contains NUL bytes, as UTF-32 and UTF-16 without a byte order mark do; ${SAVE}`;

/** Returns the label for a `TextDecoder`. `start` has at least the first two bytes of the file. */
export function fileEncoding(start: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  return getBOMEncoding(start) ?? 'utf-8';
}

export function fileText(bytes: Uint8Array): FileText {
  const encoding = fileEncoding(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    // The error has no position.
    const lines = new TextDecoder(encoding).decode(bytes).split(LINE_END);
    const line = lines.findIndex((one) => one.includes('\ufffd')) + 1;
    return { ok: false, reason: `line ${line} is not valid ${encoding.toUpperCase()}; ${SAVE}` };
  }
  if (text.includes('\0')) return { ok: false, reason: `the file ${CONTAINS_NUL}` };
  return { ok: true, text: text.split(LINE_END).join('\n') };
}
