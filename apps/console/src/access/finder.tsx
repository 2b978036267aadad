/** Finds users and roles by a part of their name. */
import { type ComponentChildren, type VNode } from 'preact';
import { FindField } from '../parts/find-field.js';
import { place } from '../place.js';

const ROWS_MAX = 100;
/** So few are seen at once. */
const FEW = 12;

/** Those whose name has the text in it, and the one that is chosen, wherever it would stand. */
export function foundNames<T extends { readonly name: string }>(
  all: readonly T[],
  find: string,
  chosen: string,
): readonly T[] {
  const wanted = find.toLowerCase();
  const found = all.filter(({ name }) => name === chosen || name.toLowerCase().includes(wanted));
  const at = found.findIndex(({ name }) => name === chosen);
  if (at < ROWS_MAX) return found;
  return [...found.slice(at, at + 1), ...found.slice(0, at), ...found.slice(at + 1)];
}

export function Finder({ count }: { readonly count: number }): VNode | null {
  const { find = '' } = place.value.params;
  if (count <= FEW && find === '') return null;
  return <FindField label="Search users and roles" />;
}

interface NameRowsProps<T> {
  readonly of: readonly T[];
  readonly chosen: string;
  readonly children: (item: T, isChosen: boolean) => ComponentChildren;
}

/** The list items for the first `ROWS_MAX` users or roles. */
export function NameRows<T extends { readonly name: string }>({
  of,
  chosen,
  children,
}: NameRowsProps<T>): VNode {
  return (
    <>
      {of.slice(0, ROWS_MAX).map((item) => (
        <li key={item.name} class={item.name === chosen ? 'chosen' : ''}>
          {children(item, item.name === chosen)}
        </li>
      ))}
      {of.length > ROWS_MAX && (
        <li class="muted">{of.length - ROWS_MAX} more not shown. Search to narrow the list.</li>
      )}
    </>
  );
}
