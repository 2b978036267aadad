/** Finds the characters that look like a space, which text from a web page or a word processor often has. */
const ODD_SPACE = /(?! )[\p{Zs}\u200b\u2060]/u;
/** Such a character (`_`) at either end of a line, after `:` or a leading `-`, or before `#`. */
const SEPARATOR = new RegExp(
  '_(?<=(?:^ *-?|:).)|(?<!_)_+(?=$|#)'.replaceAll('_', `(?:${ODD_SPACE.source})`),
  'mu',
);
/** The limit for one file, because finding a position takes linear time. */
export const ODD_SEPARATORS_MAX = 10;

/**
 * Describes the first one in the lines of `text[start, end]`, where a parser has reported an error. Returns
 * null if there is none.
 */
export function describeOddSpace(text: string, start: number, end: number): string | null {
  const from = start === 0 ? 0 : text.lastIndexOf('\n', start - 1) + 1;
  const lineEnd = text.indexOf('\n', end);
  const found = ODD_SPACE.exec(text.slice(from, lineEnd < 0 ? undefined : lineEnd));
  return found && describe(text, from + found.index);
}

interface YamlScalar {
  readonly type?: string | undefined;
  readonly range?: readonly [start: number, end: number, ...number[]] | null | undefined;
}

/**
 * Describes the first one in an unquoted scalar that was probably meant as a separator. Such a file is often
 * valid YAML, in which the character is part of a key or value. Returns null if there is none.
 */
export function describeOddSeparator(text: string, { type, range }: YamlScalar): string | null {
  if (type !== 'PLAIN' || !range) return null;
  const found = SEPARATOR.exec(text.slice(range[0], range[1]));
  return found && describe(text, range[0] + found.index);
}

function describe(text: string, offset: number): string {
  const lines = text.slice(0, offset).split('\n');
  const code = text.charCodeAt(offset).toString(16).toUpperCase().padStart(4, '0');
  const name = code === '00A0' ? 'a non-breaking space' : 'a special space';
  const position = `line ${lines.length}, column ${(lines.at(-1) as string).length + 1}`;
  return `${position} has ${name} (U+${code}); replace it with an ordinary space`;
}
