/** Keys that work everywhere: `g` and a letter goes to a page, `?` lists them. */
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { PAGES } from './pages.js';
import { Dialog } from './parts/dialog.js';
import { isTyping } from './parts/is-typing.js';
import { Fact } from './parts/layout.js';
import { go } from './place.js';

/** Until the second key. */
const WAIT_MS = 1_500;
const MORE: readonly (readonly [keys: string, what: string])[] = [
  ['/', 'Search keys'],
  ['?', 'Show keyboard shortcuts'],
  ['Esc', 'Close the dialog'],
  ['Esc Tab', 'Move focus out of the editor'],
];

interface Shortcuts {
  /** The list of them. */
  readonly isOpen: boolean;
  open(): void;
  close(): void;
}

export function useShortcuts(): Shortcuts {
  const [isOpen, setOpen] = useState(false);
  // Before anything is seen: who is quick with the keys finds them working.
  useLayoutEffect(() => {
    let goneMs = Number.NEGATIVE_INFINITY;
    const pressed = (event: KeyboardEvent): void => {
      if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event)) return;
      if (document.querySelector('dialog[open]') !== null) return;
      const page = PAGES.find(({ key }) => key === event.key);
      if (event.key === 'g') goneMs = event.timeStamp;
      else if (event.key === '?') setOpen(true);
      else if (page !== undefined && event.timeStamp - goneMs < WAIT_MS)
        go(page.name, { view: page.view ?? '' });
      if (event.key !== 'g') goneMs = Number.NEGATIVE_INFINITY;
    };
    addEventListener('keydown', pressed);
    return () => removeEventListener('keydown', pressed);
  }, []);
  return { isOpen, open: () => setOpen(true), close: () => setOpen(false) };
}

export function ShortcutList({ onClose }: { readonly onClose: () => void }): VNode {
  const rows = [...PAGES.map(({ key, title }) => [`g ${key}`, `Go to ${title}`] as const), ...MORE];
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
