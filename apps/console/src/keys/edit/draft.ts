/**
 * A value as the text that somebody edits, and back: what was not edited stays as it was, byte by byte.
 * JSON of one line is edited as lines, and stored as one again.
 */
import { encodeUtf8, linesTextOf } from '@conclave/base';
import {
  type OneLineForm,
  fromEdit,
  indentedJson,
  oneLineFormOf,
  oneLineJson,
  toEdit,
} from '@conclave/diff-export';

export type Language = 'json' | 'yaml' | 'text';

export interface DraftForm {
  /** The text is hexadecimal digits. */
  readonly isHex: boolean;
  /** Null: lines are as they are stored. */
  readonly oneLine: OneLineForm | null;
  readonly lineEnd: '\n' | '\r\n';
  /** Behind JSON of one line. */
  readonly end: string;
}

export interface Draft {
  readonly text: string;
  readonly form: DraftForm;
}

const VERBATIM: DraftForm = { isHex: false, oneLine: null, lineEnd: '\n', end: '' };
const LONE_RETURN = /\r(?!\n)/;
const LONE_NEWLINE = /(?<!\r)\n/;

export function toDraft(value: Uint8Array): Draft {
  const text = linesTextOf(value);
  if (text === null) return hexDraft(value);
  const end = /\r?\n$/.exec(text)?.[0] ?? '';
  const body = text.slice(0, text.length - end.length);
  const oneLine = oneLineFormOf(body);
  if (oneLine !== null) {
    const lines = indentedJson(body)?.trimEnd() ?? body;
    return { text: lines, form: { ...VERBATIM, oneLine, end } };
  }
  if (!text.includes('\r')) return { text, form: VERBATIM };
  // The editor knows one kind of line end, so a mixture is edited as bytes.
  if (LONE_RETURN.test(text) || LONE_NEWLINE.test(text)) return hexDraft(value);
  return { text: text.replaceAll('\r\n', '\n'), form: { ...VERBATIM, lineEnd: '\r\n' } };
}

function hexDraft(value: Uint8Array): Draft {
  return { text: toEdit(value, true)?.text ?? '', form: { ...VERBATIM, isHex: true } };
}

/** The same form for another value, so that both can be compared; null: it does not fit into it. */
export function textInForm(value: Uint8Array, form: DraftForm): string | null {
  const { text, form: own } = toDraft(value);
  return own.isHex === form.isHex ? text : null;
}

/** A text is what is wrong. */
export function draftToValue({ text, form }: Draft): Uint8Array | string {
  if (form.isHex) return fromEdit(text, { hex: true, addsLineEnd: false });
  if (form.oneLine !== null) {
    const line = oneLineJson(text, form.oneLine);
    if (line !== null) return encodeUtf8(line + form.end);
  }
  return encodeUtf8(form.lineEnd === '\n' ? text : text.replaceAll('\n', form.lineEnd));
}

/** What a new value is meant to be, by the name of its key or how it begins. */
export function detectLanguage(name: string, text: string): Language {
  if (/\.ya?ml$/i.test(name)) return 'yaml';
  return /\.json$/i.test(name) || /^\s*(?:\{\s*["}]|\[\s*["{[\]\d])/.test(text) ? 'json' : 'text';
}

/** What keeps a text from being what it was meant to be; null: nothing. */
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
