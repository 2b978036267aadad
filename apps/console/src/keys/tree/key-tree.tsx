/** The key browser: a search field, breadcrumbs and the list of keys. */
import type { RefObject, VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { isTyping } from '../../components/controls.js';
import { Icon } from '../../components/layout.js';
import { paramToKey } from '../../key-param.js';
import { route, routeHref, updateParams } from '../../route.js';
import { KeyList } from './key-list.js';
import { breadcrumbs } from './tree-query.js';

export function KeyTree(): VNode {
  const { at = '', find = '', rev = '' } = route.value.params;
  const list = useRef<HTMLDivElement>(null);
  const section = useRef<HTMLElement>(null);
  useTopOffset(section);
  return (
    <section ref={section} class="key-tree card" aria-label="Key browser">
      <Search key={at} at={at} find={find} onDown={() => list.current?.focus()} />
      <Breadcrumbs at={at} rev={rev} />
      <KeyList list={list} />
    </section>
  );
}

/** Sets the CSS variable `--above` to the element's top offset, so that it can fill the window. */
function useTopOffset(section: RefObject<HTMLElement | null>): void {
  useLayoutEffect(() => {
    const element = section.current;
    if (element === null) return undefined;
    const measure = (): void => {
      // Measure the parent, because the element itself is sticky.
      const { top } = (element.parentElement ?? element).getBoundingClientRect();
      element.style.setProperty('--above', `${Math.round(top + scrollY)}px`);
    };
    const observer = new ResizeObserver(measure);
    observer.observe(document.body);
    return () => observer.disconnect();
  }, []);
}

interface SearchProps {
  readonly at: string;
  readonly find: string;
  readonly onDown: () => void;
}

function Search({ at, find, onDown }: SearchProps): VNode {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== '/' || isTyping(event) || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      field.current?.select();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
  const keyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Escape') updateParams({ find: '' }, 'replace');
    else if (event.key !== 'ArrowDown' && event.key !== 'Enter') return;
    event.preventDefault();
    onDown();
  };
  const where = at === '' ? 'all keys' : 'this folder';
  return (
    <label class="key-search">
      <Icon name="search" />
      <input
        ref={field}
        type="search"
        aria-label="Search keys"
        placeholder={`Search ${where} (prefix or glob)`}
        title="Enter a prefix or a glob pattern: * matches any text except /, and ** matches any text"
        autocomplete="off"
        spellcheck={false}
        value={find}
        onInput={({ currentTarget: { value } }) => updateParams({ find: value }, 'replace')}
        onKeyDown={keyDown}
      />
    </label>
  );
}

function Breadcrumbs({ at, rev }: { readonly at: string; readonly rev: string }): VNode {
  const crumbs = [{ text: 'All keys', at: '' }, ...breadcrumbs(paramToKey(at))];
  return (
    <nav class="crumbs" aria-label="Breadcrumb">
      {crumbs.slice(0, -1).map((crumb) => (
        <a key={crumb.at} href={routeHref('keys', { at: crumb.at, rev })}>
          {crumb.text}
        </a>
      ))}
      <strong aria-current="location">{crumbs.at(-1)?.text}</strong>
    </nav>
  );
}
