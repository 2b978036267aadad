/** Classifies the lines of a diff for display. */

export interface DiffLine {
  readonly kind: 'added' | 'removed' | 'same' | 'place';
  readonly text: string;
}

/** `@@ -3,7 +4,8 @@`. Content lines cannot match, because they start with a marker. */
const HUNK_HEADER = /^@@ -(\d+),\d+ \+(\d+),\d+ @@$/;

/** Replaces each hunk header with its line number, and omits a header for line 1. */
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
