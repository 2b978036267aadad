/**
 * Converts a value to editable text and back, preserving every byte that was not edited.
 * Single-line JSON is indented for editing and saved on a single line again.
 */
import { encodeUtf8, decodeEditableText } from '@conclave/base';
import {
  type OneLineForm,
  fromEditorText,
  indentedJson,
  oneLineFormOf,
  oneLineJson,
  toEditorText,
} from '@conclave/diff-export';

export type Language = 'json' | 'yaml' | 'text';

export interface DraftForm {
  /** The text is hexadecimal digits. */
  readonly isHex: boolean;
  /** Set if the stored value is single-line JSON. */
  readonly oneLine: OneLineForm | null;
  readonly lineEnd: '\n' | '\r\n';
  /** The value or pasted text has CRLF, so the user can choose `lineEnd`. */
  readonly offersCrlf: boolean;
  /** The line ending that follows single-line JSON. */
  readonly end: string;
}

export interface Draft {
  readonly text: string;
  readonly form: DraftForm;
}

export const VERBATIM: DraftForm = {
  isHex: false,
  oneLine: null,
  lineEnd: '\n',
  offersCrlf: false,
  end: '',
};
const LONE_RETURN = /\r(?!\n)/;
const LONE_NEWLINE = /(?<!\r)\n/;

export function toDraft(value: Uint8Array): Draft {
  const text = decodeEditableText(value);
  if (text === null) return hexDraft(value);
  const end = /\r?\n$/.exec(text)?.[0] ?? '';
  const body = text.slice(0, text.length - end.length);
  const oneLine = oneLineFormOf(body);
  if (oneLine !== null) {
    const lines = indentedJson(body)?.trimEnd() ?? body;
    return { text: lines, form: { ...VERBATIM, oneLine, end } };
  }
  if (!text.includes('\r')) return { text, form: VERBATIM };
  // The editor normalizes line endings, so a value with mixed endings is edited in hex.
  if (LONE_RETURN.test(text) || LONE_NEWLINE.test(text)) return hexDraft(value);
  return {
    text: text.replaceAll('\r\n', '\n'),
    form: { ...VERBATIM, lineEnd: '\r\n', offersCrlf: true },
  };
}

/**
 * Returns the form after text with CRLF was pasted. A stored value with several lines keeps its own line
 * endings, and any other value takes the pasted ones.
 */
export function formAfterCrlfPaste(form: DraftForm, storedText: string): DraftForm {
  if (form.isHex || form.oneLine !== null || form.offersCrlf) return form;
  return { ...form, lineEnd: storedText.includes('\n') ? '\n' : '\r\n', offersCrlf: true };
}

function hexDraft(value: Uint8Array): Draft {
  return { text: toEditorText(value, true)?.text ?? '', form: { ...VERBATIM, isHex: true } };
}

/** Returns another value's text for comparison, or null if only one of the two is edited in hex. */
export function textInForm(value: Uint8Array, form: DraftForm): string | null {
  const { text, form: own } = toDraft(value);
  return own.isHex === form.isHex ? text : null;
}

/** Returns the bytes, or an error message. */
export function draftToValue({ text, form }: Draft): Uint8Array | string {
  if (form.isHex) return fromEditorText(text, { hex: true, addsLineEnd: false });
  if (form.oneLine !== null) {
    const line = oneLineJson(text, form.oneLine);
    if (line !== null) return encodeUtf8(line + form.end);
  }
  return encodeText(text, form);
}

export function encodeText(text: string, { lineEnd }: DraftForm): Uint8Array {
  return encodeUtf8(lineEnd === '\n' ? text : text.replaceAll('\n', lineEnd));
}

/** Guesses the language of a new value from its key's extension or its first characters. */
export function detectLanguage(name: string, text: string): Language {
  if (/\.ya?ml$/i.test(name)) return 'yaml';
  return /\.json$/i.test(name) || /^\s*(?:\{\s*["}]|\[\s*["{[\]\d])/.test(text) ? 'json' : 'text';
}

/** Returns the first syntax error, or null. */
export async function findSyntaxError(text: string, language: Language): Promise<string | null> {
  if (language === 'text') return null;
  if (language === 'json') return jsonSyntaxError(text);
  const { parseAllDocuments } = await import('yaml');
  const documents = parseAllDocuments(text);
  const errors = 'empty' in documents ? [] : documents.flatMap((document) => document.errors);
  return errors[0]?.message.split('\n')[0]?.replace(/:$/, '') ?? null;
}

function jsonSyntaxError(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
