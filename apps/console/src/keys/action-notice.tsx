/** What was done with keys just now, told above them until one does or looks at something else. */
import { type ReadonlySignal, signal } from '@preact/signals';
import type { ComponentChildren, VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { Icon } from '../components/icons.js';
import { Notice } from '../components/layout.js';
import { type Route, route, parseRoute } from '../route.js';

interface ActionMessage {
  readonly text: string;
  readonly details: ComponentChildren;
  /** The view that it is told in. */
  readonly view: string;
}

const currentMessage = signal<ActionMessage | null>(null);
const completed = signal(0);
/** Grows with each thing that was done: whoever shows keys looks again. */
export const completedActions: ReadonlySignal<number> = completed;

/** After one has gone where the result is seen, if one goes. */
export function notifySuccess(text: string, details: ComponentChildren = null): void {
  // The address has changed already; the page follows it a moment later.
  currentMessage.value = { text, details, view: viewOf(parseRoute(location.hash)) };
  completed.value++;
}

function viewOf({ params: { at = '', key = '' } }: Route): string {
  return `${at} ${key}`;
}

export function ActionNotice(): VNode {
  const { value } = currentMessage;
  const view = viewOf(route.value);
  useEffect(() => {
    if (currentMessage.value?.view !== view) currentMessage.value = null;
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
              onClick={() => (currentMessage.value = null)}
            >
              <Icon name="close" />
            </button>
          }
        >
          {value.details ?? undefined}
        </Notice>
      )}
    </div>
  );
}
