/** A row of the key tree: a key, or a folder with its key count. */
import type { VNode } from 'preact';
import { keyToParam } from '../../key-param.js';
import { Icon } from '../../components/icons.js';
import { countOf, countText } from '../../format/units.js';
import { route, routeHref } from '../../route.js';
import type { VisibleTreeRow } from './tree-rows.js';
import { rowLabel } from './tree-query.js';

export const rowId = (index: number): string => `key-row-${index}`;

interface KeyRowProps {
  readonly index: number;
  readonly of: VisibleTreeRow;
  /** The prefix that all rows share. */
  readonly folder: Uint8Array;
  readonly top: number;
  readonly height: number;
  readonly isCursor: boolean;
  readonly isNew: boolean;
  readonly onToggle: () => void;
  readonly onSelect: () => void;
}

export function KeyRow(props: KeyRowProps): VNode {
  const { index, of, folder, top, height, isCursor, isNew, onToggle, onSelect } = props;
  const { row, level, number } = of;
  const { params } = route.value;
  const name = row === null ? '' : keyToParam(row.name);
  const isFolder = row !== null && row.keys > 0;
  const isOpen = level.open.some((one) => one.number === number);
  const isSelected = !isFolder && name !== '' && params['key'] === name;
  const classes = ['key-row', isCursor && 'cursor', isSelected && 'chosen', isNew && 'new'];
  const style = {
    transform: `translateY(${top}px)`,
    height: `${height}px`,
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
