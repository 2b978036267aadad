/**
 * A field commits its text on blur, which the browser fires when the mouse button goes down. The page then
 * changes before the button is released, and the click misses its target.
 */
import { useAbortableEffect } from './hooks.js';

/** The focusable elements that act on a click. */
const CONTROLS = 'button, a, [role=tree]';

/**
 * While `isEditing` is set, delays the blur until the click. Preact renders between two listeners of an
 * event, so the control's own handler already sees the committed text.
 */
export function useCommitOnClick(isEditing: boolean): void {
  useAbortableEffect(
    (signal) => {
      if (!isEditing) return;
      addEventListener('mousedown', keepFocus, { signal });
      addEventListener('click', moveFocus, { capture: true, signal });
    },
    [isEditing],
  );
}

function controlOf({ target }: Event): HTMLElement | null {
  return target instanceof Element ? target.closest<HTMLElement>(CONTROLS) : null;
}

function keepFocus(event: MouseEvent): void {
  if (controlOf(event) !== null) event.preventDefault();
}

/** Drops the click if the commit removes the control or changes its label, as from Resume to Pause. */
function moveFocus(event: MouseEvent): void {
  const control = controlOf(event);
  if (control === null) return;
  const label = control.textContent;
  control.focus({ preventScroll: true });
  const dropIfChanged = (): void => {
    if (control.isConnected && control.textContent === label) return;
    event.preventDefault();
    event.stopPropagation();
  };
  // The event reaches the document after the window, and before the control.
  document.addEventListener('click', dropIfChanged, { capture: true, once: true });
}
