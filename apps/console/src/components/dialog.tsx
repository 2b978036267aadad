/**
 * A modal confirmation dialog. The native `<dialog>` element traps the focus and closes on Escape.
 */
import { Client, type ClientError } from '@conclave/sdk';
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { toClientError } from '../query.js';
import { requireClient } from '../login-session.js';
import { ErrorNotice } from './query-view.js';

export type DialogAction = (client: Client, signal: AbortSignal) => Promise<unknown>;

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  /** Runs on submit. The dialog closes on success, and shows the error on failure. */
  readonly action?: {
    readonly name: string;
    readonly isDestructive?: boolean;
    /** `signal` aborts when the dialog closes. */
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
  const [isBusy, setBusy] = useState(false);
  // Open before the next paint, so that the next click or keystroke goes to the dialog.
  useLayoutEffect(() => element.current?.showModal(), []);
  const stop = useRef(new AbortController()).current;
  useEffect(() => () => stop.abort(), []);
  const isClosed = useRef(false);
  // The close event is asynchronous, and must not close a dialog that was opened in the meantime.
  const notifyClosed = (): void => {
    if (isClosed.current) return;
    isClosed.current = true;
    onClose();
  };
  const close = (): void => {
    element.current?.close();
    notifyClosed();
  };
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (action === undefined || isBusy || !isReady) return;
    setBusy(true);
    setFailure(null);
    try {
      await action.run(requireClient(), stop.signal);
      close();
    } catch (error) {
      setFailure(toClientError(error));
      setBusy(false);
    }
  };
  return (
    <dialog ref={element} class={isWide ? 'wide' : ''} aria-label={title} onClose={notifyClosed}>
      <form onSubmit={(event) => void submit(event)}>
        <h2>{title}</h2>
        {children}
        {failure !== null && <ErrorNotice error={failure} />}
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
