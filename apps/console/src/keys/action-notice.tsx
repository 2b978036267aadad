/** Reports the result of the last key action until another action or a navigation replaces it. */
import { type ReadonlySignal, signal } from '@preact/signals';
import type { ComponentChildren, VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { Icon, Notice } from '../components/layout.js';
import { sessionSignal } from '../login-session.js';
import { type Route, route } from '../route.js';

interface ActionMessage {
  readonly text: string;
  readonly details: ComponentChildren;
  /** The folder and key for which the message is shown. */
  readonly view: string;
}

const currentMessage = sessionSignal<ActionMessage | null>(null);
const completed = signal(0);
/** Incremented after each action, so that views of keys can reload. */
export const completedActions: ReadonlySignal<number> = completed;

/** If the action navigates, call this after the navigation. */
export function notifySuccess(text: string, details: ComponentChildren = null): void {
  currentMessage.value = { text, details, view: viewOf(route.peek()) };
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
