/** What was done with keys just now, told above them until one does or looks at something else. */
import { type ReadonlySignal, signal } from '@preact/signals';
import type { ComponentChildren, VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { Icon } from '../parts/icons.js';
import { Notice } from '../parts/layout.js';
import { type Place, place, readPlace } from '../place.js';

interface Saying {
  readonly text: string;
  readonly more: ComponentChildren;
  /** The view that it is told in. */
  readonly view: string;
}

const saying = signal<Saying | null>(null);
const done = signal(0);
/** Grows with each thing that was done: whoever shows keys looks again. */
export const doneCount: ReadonlySignal<number> = done;

/** After one has gone where the result is seen, if one goes. */
export function say(text: string, more: ComponentChildren = null): void {
  // The address has changed already; the page follows it a moment later.
  saying.value = { text, more, view: viewOf(readPlace(location.hash)) };
  done.value++;
}

function viewOf({ params: { at = '', key = '' } }: Place): string {
  return `${at} ${key}`;
}

export function Said(): VNode {
  const { value } = saying;
  const view = viewOf(place.value);
  useEffect(() => {
    if (saying.value?.view !== view) saying.value = null;
  }, [view]);
  return (
    <div aria-live="polite">
      {value?.view === view && (
        <Notice
          tone="good"
          title={value.text}
          action={
            <button
              type="button"
              class="icon-only"
              aria-label="Dismiss"
              onClick={() => (saying.value = null)}
            >
              <Icon name="close" />
            </button>
          }
        >
          {value.more ?? undefined}
        </Notice>
      )}
    </div>
  );
}
