/**
 * A question that comes before something is changed. It is the browser's own dialog: it keeps the
 * focus, and Escape closes it.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ClientError } from '@conclave/sdk';
import { failureOf } from '../asked.js';
import { Failure } from './failure.js';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  /** What is done on the button's word, and then the dialog closes; a failure is shown in it. */
  readonly action?: { readonly name: string; readonly isRisky?: boolean; run(): Promise<unknown> };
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
  const isOver = useRef(false);
  // The browser tells of the end a moment later, when the next dialog may be open: that one must stay.
  const ended = (): void => {
    if (isOver.current) return;
    isOver.current = true;
    onClose();
  };
  const close = (): void => {
    element.current?.close();
    ended();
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
      setFailure(failureOf(error));
      setBusy(false);
    }
  };
  return (
    <dialog ref={element} class={isWide ? 'wide' : ''} aria-label={title} onClose={ended}>
      <form onSubmit={(event) => void submit(event)}>
        <h2>{title}</h2>
        {children}
        {failure !== null && <Failure of={failure} />}
        <div class="actions">
          <button type="button" onClick={close}>
            {action === undefined ? 'Close' : 'Cancel'}
          </button>
          {action !== undefined && (
            <button
              class={action.isRisky === true ? 'risky' : 'main'}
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
