/**
 * Indents single-line JSON for diffs and editing, and reverses that. Only whitespace changes, so
 * numbers above 2^53 and duplicate fields are preserved.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const PUNCTUATION = new Set(Array.from('{}[],:', (character) => character.charCodeAt(0)));
/** The size of the indentation grows with the square of the depth. */
const DEPTH_MAX = 200;

/** Returns null unless the text is a JSON object or array of at most `DEPTH_MAX` levels. */
export function indentedJson(text: string): string | null {
  if (!isJson(text)) return null;
  let out = '';
  let depth = 0;
  /** The previous token opened an object or array, which may be empty. */
  let isOpen = false;
  eachToken(text, (token) => {
    if (depth > DEPTH_MAX) return;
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
  return depth > DEPTH_MAX ? null : `${out}\n`;
}

/** The two common single-line styles: `{"a":1,"b":2}` and `{"a": 1, "b": 2}`. */
export type OneLineForm = 'dense' | 'spaced';

/** Returns null unless the text is a JSON object or array. */
export function oneLineJson(text: string, form: OneLineForm): string | null {
  if (!isJson(text)) return null;
  const padding = form === 'dense' ? '' : ' ';
  let out = '';
  eachToken(text, (token) => {
    out += token === ',' || token === ':' ? token + padding : token;
  });
  return out;
}

/** Returns null unless the text is exactly in one of the single-line styles. */
export function oneLineFormOf(text: string): OneLineForm | null {
  const forms: readonly OneLineForm[] = ['dense', 'spaced'];
  return forms.find((form) => oneLineJson(text, form) === text) ?? null;
}

/** Accepts only objects and arrays. A scalar is treated as plain text. */
export function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Calls `onToken` for each value and punctuation character. The text must be valid JSON. */
export function eachToken(text: string, onToken: (token: string) => void): void {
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

/** Returns the position after the closing quote. */
function endOfString(text: string, from: number): number {
  let at = from + 1;
  while (text.charCodeAt(at) !== QUOTE) at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at + 1;
}

function lineEnd(depth: number): string {
  return `\n${'  '.repeat(depth)}`;
}
