/** Components that name keys and prefixes. */
import { encodeUtf8, escapeBytes, escapeText } from '@conclave/base';
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { countText } from '../format/units.js';
import { keyToParam } from '../key-param.js';
import { parentFolder, routeHref } from '../route.js';
import { Icon, Tag, type Tone } from './layout.js';

interface KeyNamesProps {
  readonly of: readonly Uint8Array[];
  /** The total, including the listed keys. */
  readonly count: number;
}

/** Lists the first keys that an operation affects, and the number of others. */
export function KeyNames({ of: keys, count }: KeyNamesProps): VNode {
  const more = count - keys.length;
  return (
    <ul class="names" tabIndex={0} aria-label="Affected keys">
      {keys.map((key) => (
        <li key={escapeBytes(key)}>{escapeBytes(key)}</li>
      ))}
      {more > 0 && <li class="muted">and {countText(more)} more</li>}
    </ul>
  );
}

/**
 * Links to a prefix or key from usage statistics. Text with escapes or replacement characters gets
 * no link, because it does not identify the key exactly.
 */
export function PrefixLink({ of }: { readonly of: string }): VNode {
  const name = <code>{of === '' ? '(no prefix)' : escapeText(of)}</code>;
  if (/[\\\ufffd]/.test(of)) return <code>{of}</code>;
  const param = keyToParam(encodeUtf8(of));
  const at = parentFolder(param);
  return <a href={routeHref('keys', at === param ? { at } : { at, key: param })}>{name}</a>;
}

interface ChangedKeyProps {
  readonly name: Uint8Array;
  readonly label: readonly [word: string, tone: Tone];
  readonly note?: string | undefined;
  /** Rendered only while the row is expanded. */
  readonly children: ComponentChildren;
}

/** A row of a list of changed keys. */
export function ChangedKey({ name, label: [word, tone], note, children }: ChangedKeyProps): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <Icon name="open" />
          <Tag tone={tone}>{word}</Tag> <code>{escapeBytes(name)}</code>
          {note !== undefined && <span class="muted">{note}</span>}
        </summary>
        {isOpen && children}
      </details>
    </li>
  );
}
