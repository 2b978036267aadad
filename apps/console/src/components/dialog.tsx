/**
 * A modal confirmation dialog. The native `<dialog>` element traps the focus. Closing the dialog cancels
 * its action. Escape closes it only until the user has entered text.
 */
import type { ClientError } from '@conclave/sdk';
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ActionTask } from '../actions/action.js';
import { useAction } from '../actions/use-action.js';
import { toClientError } from '../query.js';
import { ErrorNotice } from './query-view.js';

export type DialogAction = ActionTask;

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  /** Runs on submit. The dialog closes on success, and shows the error on failure. */
  readonly action?: {
    readonly name: string;
    readonly isDestructive?: boolean;
    readonly run: DialogAction;
  };
  /** If false, the submit button is disabled. */
  readonly isReady?: boolean;
  readonly isWide?: boolean;
}

export function Dialog(props: DialogProps): VNode {
  const { title, onClose, children, action, isReady = true, isWide = false } = props;
  const element = useRef<HTMLDialogElement>(null);
  const [failure, setFailure] = useState<ClientError | null>(null);
  const { isBusy, run, cancel } = useAction(title);
  const escape = useEscapeGuard();
  // Open before the next paint, so that the next click or keystroke goes to the dialog.
  useLayoutEffect(() => element.current?.showModal(), []);
  useEffect(() => () => cancel(false), []);
  const isClosed = useRef(false);
  // The close event is asynchronous, and must not close a dialog that was opened in the meantime.
  const notifyClosed = (): void => {
    if (isClosed.current) return;
    isClosed.current = true;
    cancel(true);
    onClose();
  };
  const close = (): void => {
    element.current?.close();
    notifyClosed();
  };
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (action === undefined || !isReady) return;
    setFailure(null);
    try {
      if ((await run(action.run)) !== null) close();
    } catch (error) {
      setFailure(toClientError(error));
    }
  };
  return (
    <dialog ref={element} class={isWide ? 'wide' : ''} aria-label={title} onClose={notifyClosed}>
      <form onSubmit={(event) => void submit(event)} onInput={escape.onInput}>
        <h2>{title}</h2>
        {children}
        {failure !== null && <ErrorNotice error={failure} />}
        {escape.wasIgnored && (
          <p class="muted" role="status">
            To discard what you have entered, select Cancel.
          </p>
        )}
        <div class="actions">
          <button type="button" onClick={close}>
            {action === undefined ? 'Close' : 'Cancel'}
          </button>
          {action !== undefined && (
            <button
              class={action.isDestructive === true ? 'risky' : 'main'}
              disabled={!isReady || isBusy}
            >
              {isBusy ? 'Working…' : action.name}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

/** Ignores Escape once `onInput` has received text. */
function useEscapeGuard(): { readonly wasIgnored: boolean; onInput(event: Event): void } {
  const hasText = useRef(false);
  const [wasIgnored, setIgnored] = useState(false);
  useEffect(() => {
    // Browsers let a page prevent the dialog's own `cancel` event only once.
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== 'Escape' || !hasText.current) return;
      event.preventDefault();
      setIgnored(true);
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
  const onInput = ({ target }: Event): void => {
    hasText.current ||= target instanceof Element && !target.matches('select, [type=checkbox]');
  };
  return { wasIgnored, onInput };
}
