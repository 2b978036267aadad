/**
 * Makes a double click on a button act once. Its second click would repeat a change that has already
 * completed, or press the button of a dialog that the first click has opened.
 */
export function ignoreDoubleClicks(): void {
  const onClick = (event: MouseEvent): void => {
    const isButton = event.target instanceof Element && event.target.closest(BUTTONS) !== null;
    if (event.detail < 2 || !isButton) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener('click', onClick, { capture: true });
}

/** Buttons with only an icon, such as the theme's, change no data and are clicked in quick succession. */
const BUTTONS = 'button:not(.icon-only)';
