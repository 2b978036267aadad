/** A debounced search field, bound to the `find` URL parameter. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { updateParams, route } from '../route.js';

const DEBOUNCE_MS = 250;

export function SearchField({ label }: { readonly label: string }): VNode {
  /** Text that is not in the URL yet. */
  const [typed, setTyped] = useState<string | null>(null);
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);
  return (
    <input
      type="search"
      class="find"
      aria-label={label}
      placeholder={label}
      value={typed ?? route.value.params['find'] ?? ''}
      onInput={({ currentTarget: { value } }) => {
        clearTimeout(timer.current);
        setTyped(value);
        timer.current = setTimeout(() => {
          updateParams({ find: value }, 'replace');
          setTyped(null);
        }, DEBOUNCE_MS);
      }}
    />
  );
}
