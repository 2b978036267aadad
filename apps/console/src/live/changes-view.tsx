/** The live feed of changes, filtered by prefix or glob, from any start revision. */
import { escapeBytes } from '@conclave/base';
import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { authorAddress, authorName } from '../authors/authors.js';
import { useAuthor } from '../authors/use-author.js';
import { CommitInput, LabeledSelect } from '../components/controls.js';
import { useTick } from '../components/hooks.js';
import { Card, Notice, Tag, type Tone } from '../components/layout.js';
import { ErrorNotice, type ErrorNoticeProps } from '../components/query-view.js';
import { ValueDiff } from '../components/value-diff.js';
import { countOf, countText, formatBytes, timeText } from '../format/units.js';
import { fieldToParam, keyToParam, paramToField, paramToKey } from '../key-param.js';
import { lacksLeader } from '../leader.js';
import { keyHref, route, routeHref, routeRevision, updateParams } from '../route.js';
import type { ChangeFeed } from './change-feed.js';
import {
  type ChangeLog,
  type LoggedChange,
  RATE_SECONDS,
  ROWS_MAX,
  VALUE_BYTES_MAX,
} from './change-log.js';
import { summarizeChange, summarizeValue } from './change-summary.js';
import { type ChangeFeedState, type WatchFilter, useFeed } from './use-feed.js';

const ROWS = 100;
const EVENT_TYPES = [
  ['', 'All'],
  ['put', 'Put'],
  ['delete', 'Delete'],
] as const;

export function ChangesView(): VNode {
  const filter = filterFromParams(route.value.params);
  const state = useFeed(filter);
  return (
    <>
      <FilterForm of={filter} />
      {state?.failure != null && <WatchFailure error={state.failure} refresh={state.refresh} />}
      {state !== null && hasRows(state) && <Rows of={state} where={describeFilter(filter)} />}
    </>
  );
}

/** A watch that failed before its first change shows only the error. */
function hasRows({ feed, failure }: ChangeFeedState): boolean {
  return failure === null || feed.log.count > 0;
}

function filterFromParams(params: Readonly<Record<string, string>>): WatchFilter {
  const { at = '', find = '', only } = params;
  return {
    at,
    pattern: find,
    only: only === 'put' || only === 'delete' ? only : undefined,
    revision: routeRevision(),
  };
}

function describeFilter({ at, pattern }: WatchFilter): string {
  if (pattern !== '') return `keys that match ${pattern}`;
  return at === '' ? 'all keys' : `keys with prefix ${escapeBytes(paramToKey(at))}`;
}

/** Text that contains `*` is a glob. Any other text is a prefix. */
function applyFilterText(text: string, before: string): void {
  const isPattern = text.includes('*');
  updateParams({ at: isPattern ? '' : fieldToParam(text, before), find: isPattern ? text : '' });
}

function FilterForm({ of: { at, pattern, only, revision } }: { readonly of: WatchFilter }): VNode {
  return (
    <form class="row question-live" onSubmit={(event) => event.preventDefault()}>
      <label class="keys-asked">
        Prefix or glob
        <CommitInput
          type="search"
          value={pattern === '' ? paramToField(at) : pattern}
          placeholder="app/ or app/*/config"
          onCommit={(text) => applyFilterText(text, at)}
        />
      </label>
      <LabeledSelect
        label="Event type"
        value={only ?? ''}
        options={EVENT_TYPES}
        onChange={(value) => updateParams({ only: value })}
      />
      <label>
        Start revision
        <CommitInput
          type="number"
          min={1}
          placeholder="latest"
          value={revision === 0 ? '' : String(revision)}
          onCommit={(rev) => updateParams({ rev })}
        />
      </label>
    </form>
  );
}

function WatchFailure({ error, refresh }: Required<ErrorNoticeProps>): VNode {
  if (error.code === 'permission-denied') {
    return (
      <Notice tone="quiet" title="Permission denied for some of these keys">
        Enter a prefix that you have permission to read.{' '}
        <a href={routeHref('access')}>View your permissions</a>
      </Notice>
    );
  }
  if (error.code !== 'compacted') return <ErrorNotice error={error} refresh={refresh} />;
  const oldest = error.compactRevision ?? 1;
  // A recovery or a long outage also ends a watch that had no start revision.
  const hasStart = filterFromParams(route.value.params).revision > 0;
  const watchFromLatest = hasStart ? () => updateParams({ rev: '' }) : refresh;
  return (
    <Notice
      tone="warn"
      title={
        hasStart
          ? 'The start revision has been compacted'
          : 'The watch has ended: its revision was compacted, or lost in a recovery'
      }
      action={
        <>
          <button onClick={() => updateParams({ rev: String(oldest) })}>
            Watch from revision {countText(oldest)}
          </button>
          <button onClick={watchFromLatest}>Watch from latest</button>
        </>
      }
    >
      The oldest available revision is {countText(oldest)}.
    </Notice>
  );
}

function Rows({ of, where }: { readonly of: ChangeFeedState; readonly where: string }): VNode {
  const { feed, isStarted, failure } = of;
  const [limit, setLimit] = useState(ROWS);
  const [open, setOpen] = useState(-1);
  useEffect(() => setOpen(-1), [feed]);
  const rows = feed.rows(limit);
  const all = Math.min(feed.log.count - feed.bufferedCount, ROWS_MAX);
  const hiddenCount = feed.log.count - feed.bufferedCount - rows.length;
  return (
    <Card class="feed">
      <header>
        <WatchStatus
          feed={feed}
          isStarted={isStarted}
          hasEnded={failure !== null}
          hasLeader={!lacksLeader.value}
        />
        <Rate log={feed.log} />
      </header>
      {feed.log.count === 0 && failure === null && (
        <p class="muted nothing">{isStarted ? `No changes yet. Watching ${where}.` : ''}</p>
      )}
      <ol>
        {rows.map((change) => (
          <ChangeRow
            key={change.id}
            change={change}
            isOpen={change.id === open}
            onToggle={(isOpen) => {
              // Pause, so that the expanded row does not scroll away.
              if (isOpen) feed.pause();
              setOpen(isOpen ? change.id : -1);
            }}
          />
        ))}
      </ol>
      {hiddenCount > 0 && (
        <footer class="row muted">
          {countOf(hiddenCount, 'older change')} not shown
          {rows.length < all && (
            <button class="small" onClick={() => setLimit(limit * 3)}>
              Show more
            </button>
          )}
        </footer>
      )}
    </Card>
  );
}

interface WatchStatusProps {
  readonly feed: ChangeFeed;
  readonly isStarted: boolean;
  readonly hasEnded: boolean;
  readonly hasLeader: boolean;
}

/** Must not read a signal, because Preact would then skip rendering when only `feed` has changed. */
function WatchStatus({ feed, isStarted, hasEnded, hasLeader }: WatchStatusProps): VNode {
  if (hasEnded) return <strong>Stopped</strong>;
  if (!hasLeader && !feed.isPaused) return <strong class="muted">Waiting for a leader…</strong>;
  if (!feed.isPaused) {
    // Pause stays while connecting, because a click on it can commit a filter, which starts a new watch.
    return (
      <div class="row">
        <strong class={isStarted ? 'on' : 'muted'}>{isStarted ? 'Watching' : 'Connecting…'}</strong>
        <button class="small" onClick={() => feed.pause()}>
          Pause
        </button>
      </div>
    );
  }
  const { bufferedCount, isFull } = feed;
  return (
    <div class="row" role="status">
      <strong>Paused</strong>
      <button class="small main" onClick={() => feed.resume()}>
        Resume
      </button>
      <span class="muted">
        {countOf(bufferedCount, 'new change')}
        {isFull && '. The buffer is full; later changes load when you resume.'}
      </span>
    </div>
  );
}

// A row of the live feed: a one-line summary that expands to the full diff.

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

// A sparkline of the changes per second over the last minute.

const HEIGHT = 24;
const BAR = 3;

export function Rate({ log }: { readonly log: ChangeLog }): VNode {
  useTick();
  const rates = log.rates(Date.now());
  const most = Math.max(...rates);
  const bars = rates.map((rate, at) => {
    const height = rate === 0 ? 0 : Math.max(1.5, (rate / most) * HEIGHT);
    return `M${at * BAR + 1} ${HEIGHT}v-${height.toFixed(1)}`;
  });
  const last = rates.at(-1) ?? 0;
  return (
    <div class="rate">
      {most > 0 && (
        <svg
          viewBox={`0 0 ${RATE_SECONDS * BAR} ${HEIGHT}`}
          role="img"
          aria-label={`Changes per second over the last minute (peak: ${countText(most)})`}
        >
          <path d={bars.join('')} />
        </svg>
      )}
      <span title="Changes in the last second">{countText(last)}/s</span>
      <span class="muted">{countText(log.count)} total</span>
    </div>
  );
}
