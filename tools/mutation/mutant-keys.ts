/**
 * Names a mutant by its declaration and its line of code, with the change in brackets:
 * `covers: if («range !== null → true») return set.covers(range);`. A key contains no line number and no
 * comment, so it changes only if that code does.
 */

/** Offsets in a source. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export interface ParsedSource {
  readonly text: string;
  readonly comments: readonly Span[];
  /** The top-level declarations and the members of classes. */
  readonly scopes: readonly (Span & { readonly name: string })[];
}

/** Both numbers start at 0. */
interface Position {
  readonly line: number;
  readonly column: number;
}

export interface Mutation {
  readonly location: { readonly start: Position; readonly end: Position };
  readonly replacement: string;
}

const EXCERPT_LENGTH_MAX = 120;

/** Returns a distinct key for each mutation. Repetitions within a declaration are numbered. */
export function mutantKeys(source: ParsedSource, mutations: readonly Mutation[]): string[] {
  const code = withoutComments(source);
  const lineStarts = [0, ...[...source.text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const counts = new Map<string, number>();
  return mutations.map(({ location, replacement }) => {
    const start = lineStarts[location.start.line]! + location.start.column;
    const end = lineStarts[location.end.line]! + location.end.column;
    const scope = source.scopes.find((one) => one.start <= start && start < one.end);
    const before = code.slice(lineStarts[location.start.line], start);
    const after = code.slice(end, lineStarts[location.end.line + 1]);
    // The instrumenter copies the comments of an expression into its replacement.
    const changed = replacement.replace(/(^|\s)\/\/ .*|\/\*.*?\*\//g, ' ');
    const change = `«${excerpt(code.slice(start, end))} → ${excerpt(changed)}»`;
    const key = collapse(`${scope?.name ?? ''}: ${before}${change}${after}`);
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    return count === 1 ? key : `${key} (${count})`;
  });
}

/** Preserves all offsets. */
function withoutComments({ text, comments }: ParsedSource): string {
  return comments.reduce(
    (code, { start, end }) => code.slice(0, start) + ' '.repeat(end - start) + code.slice(end),
    text,
  );
}

function collapse(code: string): string {
  return code.replace(/\s+/g, ' ').trim();
}

function excerpt(code: string): string {
  const line = collapse(code);
  return line.length <= EXCERPT_LENGTH_MAX ? line : `${line.slice(0, EXCERPT_LENGTH_MAX)}…`;
}
