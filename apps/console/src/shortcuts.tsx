/** Global keyboard shortcuts: `g` and a letter opens a page, and `?` lists the shortcuts. */
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { PAGES } from './pages.js';
import { Dialog } from './components/dialog.js';
import { isTyping } from './components/is-typing.js';
import { Fact } from './components/layout.js';
import { navigate } from './route.js';

/** The time allowed between `g` and the second key. */
const SEQUENCE_TIMEOUT_MS = 1_500;
const OTHER_SHORTCUTS: readonly (readonly [keys: string, what: string])[] = [
  ['/', 'Search keys'],
  ['?', 'Show keyboard shortcuts'],
  ['Esc', 'Close the dialog'],
  ['Esc Tab', 'Move focus out of the editor'],
];

interface Shortcuts {
  /** The help dialog is open. */
  readonly isOpen: boolean;
  open(): void;
  close(): void;
}

export function useShortcuts(): Shortcuts {
  const [isOpen, setOpen] = useState(false);
  // Register before the first paint, so that no early keystroke is missed.
  useLayoutEffect(() => {
    let prefixPressedMs = Number.NEGATIVE_INFINITY;
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event)) return;
      if (document.querySelector('dialog[open]') !== null) return;
      const page = PAGES.find(({ key }) => key === event.key);
      if (event.key === 'g') prefixPressedMs = event.timeStamp;
      else if (event.key === '?') setOpen(true);
      else if (page !== undefined && event.timeStamp - prefixPressedMs < SEQUENCE_TIMEOUT_MS)
        navigate(page.name, { view: page.view ?? '' });
      if (event.key !== 'g') prefixPressedMs = Number.NEGATIVE_INFINITY;
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
  return { isOpen, open: () => setOpen(true), close: () => setOpen(false) };
}

export function ShortcutList({ onClose }: { readonly onClose: () => void }): VNode {
  const rows = [
    ...PAGES.map(({ key, title }) => [`g ${key}`, `Go to ${title}`] as const),
    ...OTHER_SHORTCUTS,
  ];
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <dl class="facts">
        {rows.map(([keys, what]) => (
          <Fact key={keys} name={<kbd>{keys}</kbd>}>
            {what}
          </Fact>
        ))}
      </dl>
    </Dialog>
  );
}
