/** Searches users and roles by substring. */
import { type ComponentChildren, type VNode } from 'preact';
import { SearchField } from '../components/search-field.js';
import { route } from '../route.js';

const ROWS_MAX = 100;
/** The search field is hidden for lists up to this length. */
const SEARCH_THRESHOLD = 12;

/**
 * Returns the matching items and the selected one, which moves to the top if it would be cut off.
 */
export function filterByName<T extends { readonly name: string }>(
  all: readonly T[],
  find: string,
  selected: string,
): readonly T[] {
  const wanted = find.toLowerCase();
  const found = all.filter(({ name }) => name === selected || name.toLowerCase().includes(wanted));
  const at = found.findIndex(({ name }) => name === selected);
  if (at < ROWS_MAX) return found;
  return [...found.slice(at, at + 1), ...found.slice(0, at), ...found.slice(at + 1)];
}

export function NameSearch({ count }: { readonly count: number }): VNode | null {
  const { find = '' } = route.value.params;
  if (count <= SEARCH_THRESHOLD && find === '') return null;
  return <SearchField label="Search users and roles" />;
}

interface NameRowsProps<T> {
  readonly of: readonly T[];
  readonly selected: string;
  readonly children: (item: T, isSelected: boolean) => ComponentChildren;
}

/** The list items for the first `ROWS_MAX` users or roles. */
export function NameRows<T extends { readonly name: string }>({
  of,
  selected,
  children,
}: NameRowsProps<T>): VNode {
  return (
    <>
      {of.slice(0, ROWS_MAX).map((item) => (
        <li key={item.name} class={item.name === selected ? 'chosen' : ''}>
          {children(item, item.name === selected)}
        </li>
      ))}
      {of.length > ROWS_MAX && (
        <li class="muted">{of.length - ROWS_MAX} more not shown. Search to narrow the list.</li>
      )}
    </>
  );
}
