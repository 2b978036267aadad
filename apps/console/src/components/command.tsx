/** A shell command with a copy button. */
import { useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { Icon } from './icons.js';

export function Command({ children }: { readonly children: string }): VNode {
  return (
    <div class="command">
      <pre tabIndex={0}>{children}</pre>
      <CopyButton text={children} />
    </div>
  );
}

export function CopyButton({ text }: { readonly text: string }): VNode {
  const [label, setLabel] = useState('Copy');
  const copy = async (): Promise<void> => {
    setLabel((await copyToClipboard(text)) ? 'Copied' : 'Copy failed; select the text');
    setTimeout(() => setLabel('Copy'), 2_000);
  };
  return (
    <button type="button" class="small" onClick={() => void copy()}>
      <Icon name="copy" />
      <span aria-live="polite">{label}</span>
    </button>
  );
}

/** Returns false on failure. Browsers provide the clipboard only over HTTPS or on localhost. */
async function copyToClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return false;
  }
}
