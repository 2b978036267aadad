/** An input that commits its value on blur or Enter. Uncommitted text survives rendering. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';

interface CommitInputProps {
  readonly type: 'search' | 'number';
  readonly value: string;
  readonly onCommit: (text: string) => void;
  readonly placeholder?: string;
  /** Only for number inputs. */
  readonly min?: number;
  readonly max?: number;
}

export function CommitInput({ type, value, onCommit, ...rest }: CommitInputProps): VNode {
  const [typed, setTyped] = useState<string | null>(null);
  const all = {
    ...rest,
    value: typed ?? value,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) => {
      setTyped(event.currentTarget.value);
    },
    onChange: (event: { readonly currentTarget: HTMLInputElement }) => {
      setTyped(null);
      onCommit(event.currentTarget.value);
    },
  };
  if (type === 'number') return <input type="number" {...all} />;
  return <input type="search" autocapitalize="none" spellcheck={false} {...all} />;
}
