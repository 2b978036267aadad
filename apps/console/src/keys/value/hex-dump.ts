/** Formats bytes as a hex dump with offsets and an ASCII column. */
import { toHex } from '@conclave/base';

const COLUMNS = 16;

export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  const digits = Math.max(4, (bytes.length - 1).toString(16).length);
  for (let at = 0; at < bytes.length; at += COLUMNS) {
    const row = bytes.subarray(at, at + COLUMNS);
    const hex = toHex(row)
      .replace(/..(?=.)/g, '$& ')
      .padEnd(3 * COLUMNS - 1);
    const middle = 3 * (COLUMNS / 2);
    const offset = at.toString(16).padStart(digits, '0');
    lines.push(`${offset}  ${hex.slice(0, middle)} ${hex.slice(middle)}  ${asText(row)}`);
  }
  return lines.join('\n');
}

function asText(row: Uint8Array): string {
  let text = '';
  for (const byte of row) text += byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·';
  return text;
}
