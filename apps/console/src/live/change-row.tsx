/** A row of the live feed: a one-line summary that expands to the full diff. */
import { useMemo } from 'preact/hooks';
import type { VNode } from 'preact';
import { escapeBytes } from '@conclave/base';
import { keyToParam } from '../key-param.js';
import { Tag, type Tone } from '../components/layout.js';
import { formatBytes, countText, timeText } from '../format/units.js';
import { useAuthor } from '../authors/use-author.js';
import { keyHref, routeHref } from '../route.js';
import { authorName, authorAddress } from '../authors/author-text.js';
import { ValueDiff } from '../components/value-diff.js';
import { type LoggedChange, VALUE_BYTES_MAX } from './change-log.js';
import { summarizeChange, summarizeValue } from './change-summary.js';

const TONES: Readonly<Record<LoggedChange['kind'], Tone>> = {
  created: 'good',
  changed: 'quiet',
  deleted: 'bad',
};

const NOTHING = { parts: [], more: false };

interface RowProps {
  readonly change: LoggedChange;
  readonly isOpen: boolean;
  readonly onToggle: (isOpen: boolean) => void;
}

export function ChangeRow({ change, isOpen, onToggle }: RowProps): VNode {
  const { kind, key, timeMs, revision } = change;
  return (
    <li>
      <details
        open={isOpen}
        onToggle={({ currentTarget: { open } }) => open !== isOpen && onToggle(open)}
      >
        <summary>
          <time title={timeMs === 0 ? 'Time unknown' : timeText(timeMs)}>{clockText(timeMs)}</time>
          <Tag tone={TONES[kind]}>{kind}</Tag>
          <code class="key">{escapeBytes(key)}</code>
          <ChangeSummary change={change} />
          <span class="muted revision" title="Revision">
            {countText(revision)}
          </span>
        </summary>
        {isOpen && <Detail change={change} />}
      </details>
    </li>
  );
}

/** Returns `14:03:05`, or the date and time for another day. */
function clockText(timeMs: number): string {
  if (timeMs === 0) return '–';
  const time = new Date(timeMs);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday
    ? time.toLocaleTimeString(undefined, { hourCycle: 'h23' })
    : time.toLocaleString(undefined, { dateStyle: 'short', timeStyle: 'short', hourCycle: 'h23' });
}

function ChangeSummary({ change }: { readonly change: LoggedChange }): VNode {
  const { before, after } = change;
  const { parts, more } = useMemo(
    () => (before === null || after === null ? NOTHING : summarizeChange(before, after)),
    [before, after],
  );
  if (after === null) return <del class="short">{before !== null && summarizeValue(before)}</del>;
  if (before === null) return <span class="short">{summarizeValue(after)}</span>;
  if (parts.length === 0) return <span class="short muted">value unchanged</span>;
  return (
    <span class="short">
      {parts.map((part, at) => (
        <span key={at}>
          {part.where !== '' && <span class="muted">{part.where} </span>}
          {part.before !== null && <del>{part.before}</del>}
          {part.before !== null && part.after !== null && ' → '}
          {part.after !== null && <ins>{part.after}</ins>}
        </span>
      ))}
      {more && <span class="muted">and more</span>}
    </span>
  );
}

function Detail({ change }: { readonly change: LoggedChange }): VNode {
  const { key, before, after, isTruncated, kind, revision } = change;
  const name = keyToParam(key);
  const rev = String(revision);
  return (
    <div class="stack">
      <ChangeAuthor of={change} />
      {kind !== 'created' && before === null ? (
        <p class="muted">The previous value has been compacted.</p>
      ) : (
        <ValueDiff before={before} after={after} />
      )}
      {isTruncated && (
        <p class="muted">Only the first {formatBytes(VALUE_BYTES_MAX)} are compared.</p>
      )}
      <div class="actions">
        <a class="button" href={keyHref(key)}>
          View key
        </a>
        <a class="button" href={routeHref('history', { key: name, rev })}>
          View history
        </a>
      </div>
    </div>
  );
}

/** Renders nothing if no member has a record of the change. */
function ChangeAuthor({ of: { key, revision } }: { readonly of: LoggedChange }): VNode | null {
  const author = useAuthor(key, revision);
  if (author === null || author.timeMs === 0) return null;
  return (
    <p>
      Changed by <strong>{authorName(author)}</strong>{' '}
      <span class="muted">{authorAddress(author)}</span>
    </p>
  );
}
