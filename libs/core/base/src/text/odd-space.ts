/** Finds the characters that look like a space, which text from a web page or a word processor often has. */
const ODD_SPACE = /(?! )[\p{Zs}\u200b\u2060]/u;

/**
 * Describes the first one in the lines of `text[start, end]`, where a parser has reported an error. Returns
 * null if there is none.
 */
export function describeOddSpace(text: string, start: number, end: number): string | null {
  const from = start === 0 ? 0 : text.lastIndexOf('\n', start - 1) + 1;
  const lineEnd = text.indexOf('\n', end);
  const found = ODD_SPACE.exec(text.slice(from, lineEnd < 0 ? undefined : lineEnd));
  if (found === null) return null;
  const lines = text.slice(0, from + found.index).split('\n');
  const code = found[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  const name = code === '00A0' ? 'a non-breaking space' : 'a special space';
  const position = `line ${lines.length}, column ${(lines.at(-1) as string).length + 1}`;
  return `${position} has ${name} (U+${code}); replace it with an ordinary space`;
}
