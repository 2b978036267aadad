/** Shows a line diff of two values. JSON is indented first. */
import { useMemo, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { valueDiff } from '@conclave/diff-export';
import { toDiffLines } from '../format/diff-lines.js';

/** The remaining lines are shown on request. */
const LINES = 60;

interface ValueDiffProps {
  /** Null if the key did not exist. */
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
}

export function ValueDiff({ before, after }: ValueDiffProps): VNode {
  const lines = useMemo(() => toDiffLines(valueDiff(before, after)), [before, after]);
  const [showsAll, setShowAll] = useState(false);
  if (lines.length === 0) return <p class="muted">{sameText(before, after)}</p>;
  const shown = showsAll ? lines : lines.slice(0, LINES);
  return (
    <div class="value-change">
      <pre tabIndex={0} aria-label="Value diff">
        {shown.map(({ kind, text }, at) => (
          <span key={at} class={kind}>{`${text}\n`}</span>
        ))}
      </pre>
      {shown.length < lines.length && (
        <button type="button" class="small" onClick={() => setShowAll(true)}>
          Show all {lines.length} lines
        </button>
      )}
    </div>
  );
}

function sameText(before: Uint8Array | null, after: Uint8Array | null): string {
  return (before ?? after ?? []).length === 0 ? 'The value is empty.' : 'The value is unchanged.';
}
