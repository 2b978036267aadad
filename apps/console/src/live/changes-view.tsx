/** The live feed of changes, filtered by prefix or glob, from any start revision. */
import { useEffect, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { escapeBytes } from '@conclave/base';
import type { ClientError } from '@conclave/sdk';
import { fieldToParam, paramToField, paramToKey } from '../key-param.js';
import { ErrorNotice } from '../components/query-view.js';
import { CommitInput } from '../components/commit-input.js';
import { Card, Notice } from '../components/layout.js';
import { countOf, countText } from '../format/units.js';
import { updateParams, route, routeHref, routeRevision } from '../route.js';
import type { ChangeFeed } from './change-feed.js';
import { ROWS_MAX } from './change-log.js';
import { ChangeRow } from './change-row.js';
import { Rate } from './rate.js';
import { type ChangeFeedState, type WatchFilter, useFeed } from './use-feed.js';

const ROWS = 100;

export function ChangesView(): VNode {
  const filter = filterFromParams(route.value.params);
  const state = useFeed(filter);
  return (
    <>
      <FilterForm of={filter} />
      {state?.failure != null && <WatchFailure by={state.failure} refresh={state.refresh} />}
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
      <label>
        Event type
        <select
          value={only ?? ''}
          onChange={({ currentTarget: { value } }) => updateParams({ only: value })}
        >
          <option value="">All</option>
          <option value="put">Put</option>
          <option value="delete">Delete</option>
        </select>
      </label>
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

function WatchFailure({
  by,
  refresh,
}: {
  readonly by: ClientError;
  readonly refresh: () => void;
}): VNode {
  if (by.code === 'permission-denied') {
    return (
      <Notice tone="quiet" title="Permission denied for some of these keys">
        Enter a prefix that you have permission to read.{' '}
        <a href={routeHref('access')}>View your permissions</a>
      </Notice>
    );
  }
  if (by.code !== 'compacted') return <ErrorNotice error={by} refresh={refresh} />;
  const oldest = by.compactRevision ?? 1;
  return (
    <Notice
      tone="warn"
      title="The start revision has been compacted"
      action={
        <>
          <button onClick={() => updateParams({ rev: String(oldest) })}>
            Watch from revision {countText(oldest)}
          </button>
          <button onClick={() => updateParams({ rev: '' })}>Watch from latest</button>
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
        <WatchStatus feed={feed} isStarted={isStarted} hasEnded={failure !== null} />
        <Rate log={feed.log} />
      </header>
      {rows.length === 0 && failure === null && (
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
}

function WatchStatus({ feed, isStarted, hasEnded }: WatchStatusProps): VNode {
  if (hasEnded) return <strong>Stopped</strong>;
  if (!isStarted) return <strong class="muted">Connecting…</strong>;
  if (!feed.isPaused) {
    return (
      <div class="row">
        <strong class="on">Watching</strong>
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
