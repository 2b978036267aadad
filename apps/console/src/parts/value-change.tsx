/** What changed in a value, line by line; JSON as JSON that is laid out. */
import { useMemo, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { valueDiff } from '@conclave/diff-export';
import { shownLines } from './shown-lines.js';

/** More are shown when asked for. */
const LINES = 60;

interface ValueChangeProps {
  /** Null: there was, or is, no such key. */
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
}

export function ValueChange({ before, after }: ValueChangeProps): VNode {
  const lines = useMemo(() => shownLines(valueDiff(before, after)), [before, after]);
  const [isWhole, setWhole] = useState(false);
  if (lines.length === 0) return <p class="muted">{sameText(before, after)}</p>;
  const shown = isWhole ? lines : lines.slice(0, LINES);
  return (
    <div class="value-change">
      <pre tabIndex={0} aria-label="Value diff">
        {shown.map(({ kind, text }, at) => (
          <span key={at} class={kind}>{`${text}\n`}</span>
        ))}
      </pre>
      {shown.length < lines.length && (
        <button type="button" class="small" onClick={() => setWhole(true)}>
          Show all {lines.length} lines
        </button>
      )}
    </div>
  );
}

function sameText(before: Uint8Array | null, after: Uint8Array | null): string {
  return (before ?? after ?? []).length === 0 ? 'The value is empty.' : 'The value is unchanged.';
}
