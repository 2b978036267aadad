/** Renders the result of decoding Kubernetes objects. Secret values are hidden until requested. */
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ViewOptions } from '@conclave/diff-export';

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
  useEffect(() => {
    let isCurrent = true;
    decode({ showSecrets }).then(
      (decoded) => isCurrent && setResult({ decoded }),
      () => isCurrent && setResult('failed'),
    );
    return () => {
      isCurrent = false;
    };
  }, [...values, showSecrets]);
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
