/** Searches while one types; what is searched stands in the address. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { updateParams, route } from '../route.js';

const DEBOUNCE_MS = 250;

export function SearchField({ label }: { readonly label: string }): VNode {
  /** Not yet in the address. */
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
