/** Displays or edits text with syntax highlighting. The editor is loaded on demand. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Editor, EditorOptions } from './editor.js';

interface CodeProps extends Omit<EditorOptions, 'onChange' | 'wraps'> {
  readonly wraps?: boolean;
  readonly onChange?: (text: string) => void;
}

export function Code(props: CodeProps): VNode {
  const { text, language, label, wraps = true, hasFocus = false, onChange, onSave } = props;
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<Editor | null>(null);
  const [isMissing, setMissing] = useState(false);
  const newest = useRef(props);
  newest.current = props;
  useEffect(() => {
    let isUnmounted = false;
    const open = async (): Promise<void> => {
      const { openEditor } = await import('./editor.js');
      const element = host.current;
      if (isUnmounted || element === null) return;
      const root = element.shadowRoot ?? element.attachShadow({ mode: 'open' });
      const changed = (next: string): void => {
        newest.current.onChange?.(next);
        // The editor handles typing itself, so an enclosing form would receive no event.
        element.dispatchEvent(new Event('input', { bubbles: true }));
      };
      editor.current = openEditor(root, {
        text: newest.current.text,
        language,
        label,
        wraps,
        hasFocus,
        ...(onSave === undefined ? {} : { onSave: () => newest.current.onSave?.() }),
        onChange: onChange === undefined ? null : changed,
        onCrlfPaste: () => newest.current.onCrlfPaste?.(),
      });
    };
    open().catch(() => setMissing(true));
    return () => {
      isUnmounted = true;
      editor.current?.destroy();
      editor.current = null;
    };
  }, [language, label, wraps, onChange === undefined]);
  useEffect(() => editor.current?.show(text), [text]);
  if (isMissing) return <pre class="code">{text}</pre>;
  return <div ref={host} class="code" />;
}
