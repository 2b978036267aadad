/** Reports whether a keyboard event comes from a form field or the editor. */
export function isTyping(event: Event): boolean {
  // The editor is in a shadow root, so `event.target` would be its host element.
  const [target] = event.composedPath();
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))
  );
}
