/**
 * JSON of one line as lines, so that a comparison shows the field that changed; and back. Nothing but
 * white space changes: numbers beyond 2^53, and fields given twice, stay as they were written.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const PUNCTUATION = new Set(Array.from('{}[],:', (character) => character.charCodeAt(0)));

/** Null: it is no JSON object or list. */
export function indentedJson(text: string): string | null {
  if (!isJson(text)) return null;
  let out = '';
  let depth = 0;
  /** An object or list has begun, and may be empty. */
  let isOpen = false;
  eachToken(text, (token) => {
    if (token === '}' || token === ']') {
      depth--;
      if (!isOpen) out += lineEnd(depth);
      isOpen = false;
      out += token;
      return;
    }
    if (isOpen) out += lineEnd(depth);
    isOpen = token === '{' || token === '[';
    if (isOpen) depth++;
    if (token === ',') out += `,${lineEnd(depth)}`;
    else out += token === ':' ? ': ' : token;
  });
  return `${out}\n`;
}

/** How programs write JSON in one line: `{"a":1,"b":2}`, or `{"a": 1, "b": 2}`. */
export type OneLineForm = 'dense' | 'spaced';

/** Null: it is no JSON object or list. */
export function oneLineJson(text: string, form: OneLineForm): string | null {
  if (!isJson(text)) return null;
  const padding = form === 'dense' ? '' : ' ';
  let out = '';
  eachToken(text, (token) => {
    out += token === ',' || token === ':' ? token + padding : token;
  });
  return out;
}

/** Null: it has lines, or blanks, of its own. */
export function oneLineFormOf(text: string): OneLineForm | null {
  const forms: readonly OneLineForm[] = ['dense', 'spaced'];
  return forms.find((form) => oneLineJson(text, form) === text) ?? null;
}

/** An object or list: a number or a word alone is a text. */
export function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** What stands between white space, and each bracket, comma and colon. The text is JSON. */
function eachToken(text: string, onToken: (token: string) => void): void {
  let from = 0;
  let at = 0;
  const takeTo = (end: number): void => {
    if (end > from) onToken(text.slice(from, end));
  };
  while (at < text.length) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) {
      at = endOfString(text, at);
      continue;
    }
    const isBlank = code <= 0x20;
    if (isBlank || PUNCTUATION.has(code)) {
      takeTo(at);
      if (!isBlank) onToken(text.charAt(at));
      from = at + 1;
    }
    at++;
  }
  takeTo(at);
}

/** Behind its last quotation mark. */
function endOfString(text: string, from: number): number {
  let at = from + 1;
  while (text.charCodeAt(at) !== QUOTE) at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at + 1;
}

function lineEnd(depth: number): string {
  return `\n${'  '.repeat(depth)}`;
}
