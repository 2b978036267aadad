/** Converts a value to text for an editor and back, preserving everything that was not edited. */
import { EMPTY_BYTES, encodeUtf8, decodeEditableText, toHex } from '@conclave/base';

export interface EditForm {
  readonly hex: boolean;
  /** The value has no trailing newline, so the one that editors add must be removed. */
  readonly addsLineEnd: boolean;
}

const HEX_COLUMNS = 32;
/** Some editors convert a lone CR to another line ending. */
const LONE_RETURN = /\r(?!\n)/;

/**
 * Returns null if `hex` is false and an editor could corrupt the value. `value` is null for a new
 * key.
 */
export function toEditorText(
  value: Uint8Array | null,
  hex: boolean,
): { readonly text: string; readonly form: EditForm } | null {
  if (hex) {
    const digits = toHex(value ?? EMPTY_BYTES);
    const lines = digits.match(new RegExp(`.{1,${HEX_COLUMNS}}`, 'g')) ?? [];
    const spaced = lines.map((line) => `${line.replace(/..(?=.)/g, '$& ')}\n`);
    return { text: spaced.join(''), form: { hex, addsLineEnd: false } };
  }
  const text = decodeEditableText(value ?? new Uint8Array(0));
  if (text === null || LONE_RETURN.test(text)) return null;
  const addsLineEnd = !text.endsWith('\n');
  return { text: text === '' || !addsLineEnd ? text : `${text}\n`, form: { hex, addsLineEnd } };
}

/** Returns the bytes, or an error message. */
export function fromEditorText(text: string, { hex, addsLineEnd }: EditForm): Uint8Array | string {
  if (!hex) return encodeUtf8(addsLineEnd ? text.replace(/\r?\n$/, '') : text);
  const digits = text.replace(/\s/g, '');
  const wrong = /[^0-9a-f]/i.exec(digits)?.[0];
  if (wrong !== undefined) return `${JSON.stringify(wrong)} is not a hexadecimal digit`;
  if (digits.length % 2 === 1) return 'odd number of hexadecimal digits; each byte needs two';
  const value = new Uint8Array(digits.length / 2);
  for (let i = 0; i < value.length; i++) {
    value[i] = Number.parseInt(digits.slice(2 * i, 2 * i + 2), 16);
  }
  return value;
}
