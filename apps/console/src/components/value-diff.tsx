/** Shows a line diff of two values. JSON is indented first, and Kubernetes objects become YAML. */
import { type ViewOptions, kubernetesFormat, readableDiff, valueDiff } from '@conclave/diff-export';
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { toDiffLines } from '../format/diff-lines.js';
import { useAbortableEffect } from './hooks.js';

/** The remaining lines are shown on request. */
const LINES = 60;

interface ValueDiffProps {
  /** Null if the key did not exist. */
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
}

export function ValueDiff({ before, after }: ValueDiffProps): VNode {
  const formats = useMemo(
    () => [before, after].flatMap((value) => (value && kubernetesFormat(value)) ?? []),
    [before, after],
  );
  const isObject = formats.length > 0;
  const plain = useMemo(() => (isObject ? [] : valueDiff(before, after)), [before, after]);
  const emptyText = sameText(before, after);
  if (!isObject) return <DiffLines diff={plain} emptyText={emptyText} />;
  return (
    <DecodedObject
      values={[before, after]}
      isSecret={formats.some(({ isSecret }) => isSecret)}
      decode={(options) => readableDiff(before, after, options)}
    >
      {(diff) => <DiffLines diff={diff} emptyText={emptyText} />}
    </DecodedObject>
  );
}

interface DiffLinesProps {
  readonly diff: readonly string[];
  readonly emptyText: string;
}

function DiffLines({ diff, emptyText }: DiffLinesProps): VNode {
  const lines = useMemo(() => toDiffLines(diff), [diff]);
  const [showsAll, setShowAll] = useState(false);
  if (lines.length === 0) return <p class="muted">{emptyText}</p>;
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

// Renders the result of decoding Kubernetes objects. Secret values are hidden until requested.

interface DecodedObjectProps<T> {
  /** The inputs of `decode`, which runs again when they change. */
  readonly values: readonly (Uint8Array | null)[];
  readonly isSecret: boolean;
  /** Rejects if the decoder cannot be downloaded. */
  readonly decode: (options: ViewOptions) => Promise<T>;
  readonly children: (decoded: T) => ComponentChildren;
}

export function DecodedObject<T>(props: DecodedObjectProps<T>): VNode {
  const { values, isSecret, decode, children } = props;
  const [showSecrets, setShowSecrets] = useState(false);
  const [result, setResult] = useState<{ readonly decoded: T } | 'loading' | 'failed'>('loading');
  useAbortableEffect(
    (signal) => {
      decode({ showSecrets }).then(
        (decoded) => signal.aborted || setResult({ decoded }),
        () => signal.aborted || setResult('failed'),
      );
    },
    [...values, showSecrets],
  );
  if (result === 'loading') return <p class="muted">Loading the Kubernetes schema…</p>;
  if (result === 'failed') {
    return (
      <p class="fault" role="alert">
        Failed to load the Kubernetes schema. Reload the page to try again.
      </p>
    );
  }
  return (
    <>
      {children(result.decoded)}
      {isSecret && (
        <p class="row">
          <button type="button" class="small" onClick={() => setShowSecrets(!showSecrets)}>
            {showSecrets ? 'Hide secret values' : 'Show secret values'}
          </button>
        </p>
      )}
    </>
  );
}
