/**
 * The virtualized list of the key tree, which renders only the visible rows. Because rows are
 * removed while scrolling, the container holds the focus and sets `aria-activedescendant`.
 */
import { equalBytes } from '@conclave/base';
import type { RefObject, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Icon } from '../../components/layout.js';
import { ErrorNotice } from '../../components/query-view.js';
import { countOf, countText } from '../../format/units.js';
import { keyToParam, paramToKey } from '../../key-param.js';
import { navigate, route, routeHref, routeRevision, updateParams } from '../../route.js';
import type { RecentRevisions, TreeFollower } from './tree-follower.js';
import { parentPrefix, rowLabel } from './tree-query.js';
import { type TreeRows, type VisibleTreeRow, rowKey } from './tree-rows.js';
import { type LongList, useLongScroll, useTree } from './use-tree.js';

/** Touch screens need taller rows. */
const ROW_PX = matchMedia('(pointer: coarse)').matches ? 42 : 32;
/** Rows rendered beyond each edge of the viewport. */
const OVERSCAN_ROWS = 8;

export function KeyList({ list }: Pick<RowsProps, 'list'>): VNode {
  const [cursor, setCursor] = useState(0);
  const { follower, recent, isLoading } = useTree((rows) => {
    scrolling.scroll.resize((follower?.shown?.total ?? 0) * ROW_PX, scrolling.viewPx);
    scrolling.goTo(scrolling.scroll.top + rows * ROW_PX);
    setCursor((at) => at + rows);
  });
  const scrolling = useLongScroll(list, (follower?.shown?.total ?? 0) * ROW_PX);
  // A new query starts at the top, or at the selected key.
  useEffect(() => {
    const row = follower?.revealed ?? -1;
    setCursor(Math.max(0, row));
    scrolling.goTo((row - 3) * ROW_PX);
  }, [follower]);
  if (follower === null || follower.shown === null) {
    const failure = follower?.failure ?? null;
    if (failure === null) return <p class="loading">Loading…</p>;
    return <ErrorNotice error={failure} refresh={() => follower?.retry()} />;
  }
  const { shown, failure } = follower;
  return (
    <>
      <KeyCount
        keys={shown.root.keyCount}
        isLoading={isLoading}
        isCounting={shown.isCounting}
        revision={shown.revision}
        hidesSome={shown.hidesSome}
      />
      {failure !== null && <ErrorNotice error={failure} refresh={() => follower.retry()} />}
      {shown.total === 0 && failure === null && !isLoading && <EmptyTree />}
      <Rows {...{ list, scrolling, shown, follower, recent, isLoading, cursor, setCursor }} />
    </>
  );
}

/** Values instead of the mutable `TreeRows`, because `KeyCount` renders only if a prop changes. */
interface KeyCountProps extends Pick<TreeRows, 'isCounting' | 'revision' | 'hidesSome'> {
  /** Only a lower bound while `isCounting` is set. */
  readonly keys: number;
  /** A different query is loading. */
  readonly isLoading: boolean;
}

interface RowsProps {
  readonly list: RefObject<HTMLDivElement | null>;
  readonly scrolling: LongList;
  readonly shown: TreeRows;
  readonly follower: TreeFollower;
  readonly recent: RecentRevisions;
  readonly isLoading: boolean;
  readonly cursor: number;
  readonly setCursor: (row: number) => void;
}

function Rows(props: RowsProps): VNode {
  const { list, scrolling, shown, follower, recent, isLoading, cursor, setCursor } = props;
  const { scroll, viewPx } = scrolling;
  const show = (row: number): void => {
    const to = Math.min(Math.max(row, 0), shown.total - 1);
    setCursor(to);
    const [top, end] = [to * ROW_PX, (to + 1) * ROW_PX];
    if (top < scroll.top) scrolling.goTo(top);
    else if (end > scroll.top + viewPx) scrolling.goTo(end - viewPx);
  };
  return (
    <div
      ref={list}
      class="key-rows"
      role="tree"
      aria-label="Keys"
      aria-busy={isLoading}
      tabIndex={0}
      aria-activedescendant={shown.total === 0 ? undefined : rowId(cursor)}
      onScroll={scrolling.scrolled}
      onKeyDown={(event) => handleKey(event, { shown, follower, cursor, show })}
    >
      <div role="presentation" style={{ height: `${scroll.elementHeight}px` }}>
        {rowsInView(shown, follower, scrolling).map(({ index, row }) => (
          <KeyRow
            key={rowKey(row)}
            index={index}
            of={row}
            folder={shown.query.folder}
            top={index * ROW_PX - scroll.shift}

            isCursor={index === cursor}
            isNew={row.row !== null && recent.isNew(row.row.modRevision)}
            onToggle={() => follower.toggle(row)}
            onSelect={() => {
              setCursor(index);
              choose(row);
            }}
          />
        ))}
      </div>
    </div>
  );
}

interface VisibleRow {
  readonly index: number;
  readonly row: VisibleTreeRow;
}

function rowsInView(shown: TreeRows, follower: TreeFollower, scrolling: LongList): VisibleRow[] {
  const { scroll, viewPx } = scrolling;
  const first = Math.floor(scroll.top / ROW_PX);
  const end = Math.min(shown.total, Math.ceil((scroll.top + Math.max(viewPx, ROW_PX)) / ROW_PX));
  follower.setViewport(first, end);
  const lo = Math.max(0, first - OVERSCAN_ROWS);
  const hi = Math.min(shown.total, end + OVERSCAN_ROWS);
  return Array.from({ length: Math.max(0, hi - lo) }, (_, i) => {
    return { index: lo + i, row: shown.root.at(lo + i) };
  });
}

function EmptyTree(): VNode {
  const { find = '', at = '' } = route.value.params;
  if (find === '')
    return (
      <p class="muted">{at === '' ? 'The cluster has no keys.' : 'No keys with this prefix.'}</p>
    );
  const how = find.includes('*') ? 'matches' : 'starts with';
  const anywhere = `**${find.replace(/^\*+|\*+$/g, '')}**`;
  return (
    <p class="muted">
      No key {how} <code>{find}</code>.{' '}
      {anywhere !== find && (
        <a href={routeHref('keys', { ...route.value.params, find: anywhere })}>
          Search anywhere in key names
        </a>
      )}
    </p>
  );
}

/** Navigates into a folder, or selects a key. */
function choose({ row }: VisibleTreeRow): void {
  if (row === null) return;
  const name = keyToParam(row.name);
  if (row.keys > 0) navigate('keys', { at: name, rev: route.value.params['rev'] ?? '' });
  // Reset the view format, which applied to the previous key.
  else updateParams({ key: name, as: '', type: '' });
}

interface KeyboardContext {
  readonly shown: TreeRows;
  readonly follower: TreeFollower;
  readonly cursor: number;
  readonly show: (row: number) => void;
}

function handleKey(event: KeyboardEvent, { shown, follower, cursor, show }: KeyboardContext): void {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const page = Math.floor(((event.currentTarget as HTMLElement).clientHeight - 1) / ROW_PX);
  const current = shown.root.at(Math.min(cursor, Math.max(0, shown.total - 1)));
  const isOpen = current.level.open.some(({ number }) => number === current.number);
  const keys: Readonly<Record<string, () => void>> = {
    ArrowDown: () => show(cursor + 1),
    ArrowUp: () => show(cursor - 1),
    PageDown: () => show(cursor + page),
    PageUp: () => show(cursor - page),
    Home: () => show(0),
    End: () => show(shown.total - 1),
    Enter: () => choose(current),
    ArrowRight: () => (isOpen ? show(cursor + 1) : follower.toggle(current)),
    ArrowLeft: () => (isOpen ? follower.toggle(current) : show(parentRowIndex(shown, current))),
    Backspace: () => {
      const { at = '', rev = '' } = route.value.params;
      if (at !== '') navigate('keys', { at: keyToParam(parentPrefix(paramToKey(at))), rev });
    },
  };
  const act = keys[event.key];
  if (act === undefined) return;
  event.preventDefault();
  act();
}

/** Returns the index of the parent folder's row, or 0 for a top-level row. */
function parentRowIndex(shown: TreeRows, { level }: VisibleTreeRow): number {
  const find = (within: TreeRows['root']): number => {
    for (const child of within.open) {
      if (equalBytes(child.level.prefix, level.prefix)) {
        return shown.root.indexOf(within, child.number);
      }
      const inside = find(child.level);
      if (inside >= 0) return inside;
    }
    return -1;
  };
  return Math.max(0, find(shown.root));
}

/** The status line above the key tree. */
function KeyCount({ keys, isLoading, isCounting, revision, hidesSome }: KeyCountProps): VNode {
  if (isLoading) {
    return (
      <div class="key-count" role="status">
        Loading…
      </div>
    );
  }
  return (
    <div class="key-count" role="status">
      <span>
        {isCounting ? `more than ${countOf(keys, 'key')} (counting…)` : countOf(keys, 'key')}
      </span>
      {routeRevision() !== 0 && <span class="warn-text">as of revision {countText(revision)}</span>}
      {hidesSome && <span>filtered by your permissions</span>}
    </div>
  );
}

// A row of the key tree: a key, or a folder with its key count.

export const rowId = (index: number): string => `key-row-${index}`;

interface KeyRowProps {
  readonly index: number;
  readonly of: VisibleTreeRow;
  /** The prefix that all rows share. */
  readonly folder: Uint8Array;
  readonly top: number;

  readonly isCursor: boolean;
  readonly isNew: boolean;
  readonly onToggle: () => void;
  readonly onSelect: () => void;
}

export function KeyRow(props: KeyRowProps): VNode {
  const { index, of, folder, top, isCursor, isNew, onToggle, onSelect } = props;
  const { row, level, number } = of;
  const { params } = route.value;
  const name = row === null ? '' : keyToParam(row.name);
  const isFolder = row !== null && row.keys > 0;
  const isOpen = level.open.some((one) => one.number === number);
  const isSelected = !isFolder && name !== '' && params['key'] === name;
  const classes = ['key-row', isCursor && 'cursor', isSelected && 'chosen', isNew && 'new'];
  const style = {
    transform: `translateY(${top}px)`,
    height: `${ROW_PX}px`,
    '--depth': level.depth,
  };
  const at = {
    id: rowId(index),
    class: classes.filter(Boolean).join(' '),
    role: 'treeitem',
    style,
    'aria-level': level.depth + 1,
    'aria-posinset': number + 1,
    'aria-setsize': level.rowCount,
    'aria-selected': isSelected,
  } as const;
  if (row === null) return <div {...at} aria-label="Loading" aria-busy="true" />;
  const { rev = '', at: here = '' } = params;
  const href = isFolder
    ? routeHref('keys', { at: name, rev })
    : routeHref('keys', { at: here, key: name, rev });
  return (
    <div {...at} aria-expanded={isFolder ? isOpen : undefined} title={rowTooltip(of)}>
      <span
        class={isFolder ? 'twist' : 'twist none'}
        aria-hidden="true"
        onClick={isFolder ? onToggle : undefined}
      >
        {isFolder && <Icon name="open" />}
      </span>
      <a
        href={href}
        tabIndex={-1}
        onClick={(event) => {
          // Let the browser open the link in a new tab or window.
          if (event.ctrlKey || event.metaKey || event.shiftKey) return;
          event.preventDefault();
          onSelect();
        }}
      >
        {rowLabel(row.name, level.depth === 0 ? folder : level.prefix)}
      </a>
      {isNew && <span class="dot" role="img" aria-label="Modified in the last minute" />}
      {isFolder && <span class="count">{countOf(row.keys, 'key')}</span>}
    </div>
  );
}

function rowTooltip({ row }: VisibleTreeRow): string {
  if (row === null) return '';
  const changed = `Last modified at revision ${countText(row.modRevision)}`;
  return row.keys > 0 ? changed : `${changed}, version ${countText(row.version)}`;
}
