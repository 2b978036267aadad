/** Lines of a difference as the page shows them. Pure. */

export interface DiffLine {
  readonly kind: 'added' | 'removed' | 'same' | 'place';
  readonly text: string;
}

/** `@@ -3,7 +4,8 @@`; lines of values have a mark of their own before them. */
const HUNK_HEADER = /^@@ -(\d+),\d+ \+(\d+),\d+ @@$/;

/** Where a part begins is told in words, and not at all if it is the first line. */
export function toDiffLines(lines: readonly string[]): readonly DiffLine[] {
  return lines.flatMap((text): readonly DiffLine[] => {
    const [, before, after] = HUNK_HEADER.exec(text) ?? [];
    if (after === undefined) return [{ kind: kindOf(text), text }];
    return before === '1' && after === '1' ? [] : [{ kind: 'place', text: `line ${after}` }];
  });
}

function kindOf(line: string): DiffLine['kind'] {
  if (line.startsWith('+')) return 'added';
  if (line.startsWith('-')) return 'removed';
  return line.startsWith('(') ? 'place' : 'same';
}
