/** JSON encoding that escapes the same characters as Go's encoder. */
const UNSAFE = /[<>&\u2028\u2029]/;

/** Quotes a string, escaping characters that are unsafe in HTML and scripts. */
export function quoteText(text: string): string {
  return jsonText(text);
}

/** Encodes any value. The unsafe characters can occur only inside strings. */
export function jsonText(value: unknown): string {
  const text = JSON.stringify(value);
  if (!UNSAFE.test(text)) return text;
  return text.replace(/[<>&\u2028\u2029]/g, (c) => {
    return `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}
