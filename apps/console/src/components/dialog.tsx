/**
 * A question that comes before something is changed. It is the browser's own dialog: it keeps the
 * focus, and Escape closes it.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ClientError } from '@conclave/sdk';
import { toClientError } from '../query.js';
import { ErrorNotice } from './query-view.js';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  /** What is done on the button's word, and then the dialog closes; a failure is shown in it. */
  readonly action?: {
    readonly name: string;
    readonly isDestructive?: boolean;
    run(): Promise<unknown>;
  };
  /** The button is off while something is missing. */
  readonly isReady?: boolean;
  readonly isWide?: boolean;
}

export function Dialog(props: DialogProps): VNode {
  const { title, onClose, children, action, isReady = true, isWide = false } = props;
  const element = useRef<HTMLDialogElement>(null);
  const [failure, setFailure] = useState<ClientError | null>(null);
  const [isBusy, setBusy] = useState(false);
  // At once: the next click or key is for the dialog already, not for what is behind it.
  useLayoutEffect(() => element.current?.showModal(), []);
  const isClosed = useRef(false);
  // The browser tells of the end a moment later, when the next dialog may be open: that one must stay.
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
      await action.run();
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
