/**
 * Merges two edits of a text with diff3.
 *
 * diff3 is reliable only if no line repeats, so it receives tokens instead of lines: a number for each
 * located line of the base (see `locateLines`), and the text of any other line, which counts as changed.
 * It also rejects adjacent changes. A further token stands for the boundary between two lines, and
 * survives if lines are only replaced one for one, so that changes to neighboring fields merge.
 */
import { diff3Merge } from 'node-diff3';
import { locateLines } from './locate-lines.js';

/** Line N of the base is the number N, and the boundary before it is N - 0.5. */
type Token = number | string;

/** Returns the text with both edits, or null if they overlap or might overlap. */
export function mergeEdits(base: string, mine: string, theirs: string): string | null {
  const lines = splitLines(base);
  const [original, a, b] = [base, mine, theirs].map((text) => tokensOf(lines, splitLines(text)));
  if (!original || !a || !b) return null;
  // Equal changes to a repeated line may have been made to different lines.
  const regions = diff3Merge(a, original, b, { excludeFalseConflicts: false });
  if (regions.some(({ conflict }) => conflict !== undefined)) return null;
  const tokens = regions.flatMap(({ ok }) => ok ?? []);
  return tokens.map((token) => (typeof token === 'string' ? token : (lines[token] ?? ''))).join('');
}

/** Each line includes its line ending. */
function splitLines(text: string): string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

function tokensOf(base: readonly string[], edited: readonly string[]): Token[] | null {
  const located = locateLines({ base, edited });
  if (located === null) return null;
  const tokens: Token[] = [];
  let [start, baseStart] = [0, 0];
  for (const [end, baseEnd] of located.set(edited.length, base.length)) {
    const isInPlace = end - start === baseEnd - baseStart;
    if (isInPlace) tokens.push(baseStart - 0.5);
    for (const line of edited.slice(start, end)) tokens.push(line);
    if (isInPlace && end > start) tokens.push(baseEnd - 0.5);
    tokens.push(baseEnd);
    [start, baseStart] = [end + 1, baseEnd + 1];
  }
  return tokens;
}
