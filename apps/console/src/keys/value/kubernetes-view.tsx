/** Shows a Kubernetes object as YAML. */
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { kubernetesFormat, readableValue } from '@conclave/diff-export';
import { DecodedObject } from '../../components/decoded-object.js';
import { Code } from '../edit/code.js';

export function KubernetesView({ value }: { readonly value: Uint8Array }): VNode {
  const isSecret = useMemo(() => kubernetesFormat(value)?.isSecret === true, [value]);
  return (
    <DecodedObject
      values={[value]}
      isSecret={isSecret}
      decode={(options) => readableValue(value, options)}
    >
      {(text) =>
        text === null ? (
          <p class="muted">
            The value cannot be shown as a Kubernetes object. Select another view.
          </p>
        ) : (
          <Code text={text.replace(/\n$/, '')} language="yaml" label="Kubernetes object" />
        )
      }
    </DecodedObject>
  );
}
