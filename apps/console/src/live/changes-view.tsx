/** Changes as they come: below a prefix or by a pattern, paused and gone on with, from any revision on. */
import { useEffect, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { shownBytes } from '@conclave/base';
import type { ClientError } from '@conclave/sdk';
import { fieldToParam, paramToField, paramToKey } from '../key-text.js';
import { Failure } from '../parts/failure.js';
import { LateInput } from '../parts/late-input.js';
import { Card, Notice } from '../parts/layout.js';
import { countOf, countText } from '../parts/units.js';
import { goWith, place, placeHref, revisionOfPlace } from '../place.js';
import type { ChangeFeed } from './change-feed.js';
import { ROWS_MAX } from './change-log.js';
import { ChangeRow } from './change-row.js';
import { Rate } from './rate.js';
import { type Feed, type Followed, useFeed } from './use-feed.js';

const ROWS = 100;

export function ChangesView(): VNode {
  const followed = followedOf(place.value.params);
  const state = useFeed(followed);
  return (
    <>
      <Question of={followed} />
      {state?.failure != null && <Ended by={state.failure} again={state.again} />}
      {state !== null && hasRows(state) && <Rows of={state} where={whereOf(followed)} />}
    </>
  );
}

/** What was refused has none, and never will. */
function hasRows({ feed, failure }: Feed): boolean {
  return failure === null || feed.log.count > 0;
}

function followedOf(params: Readonly<Record<string, string>>): Followed {
  const { at = '', find = '', only } = params;
  return {
    at,
    pattern: find,
    only: only === 'put' || only === 'delete' ? only : undefined,
    revision: revisionOfPlace(),
  };
}

function whereOf({ at, pattern }: Followed): string {
  if (pattern !== '') return `keys that match ${pattern}`;
  return at === '' ? 'all keys' : `keys with prefix ${shownBytes(paramToKey(at))}`;
}

/** A star makes a pattern of what is typed. */
function askFor(text: string, before: string): void {
  const isPattern = text.includes('*');
  goWith({ at: isPattern ? '' : fieldToParam(text, before), find: isPattern ? text : '' });
}

function Question({ of: { at, pattern, only, revision } }: { readonly of: Followed }): VNode {
  return (
    <form class="row question-live" onSubmit={(event) => event.preventDefault()}>
      <label class="keys-asked">
        Prefix or glob
        <LateInput
          type="search"
          value={pattern === '' ? paramToField(at) : pattern}
          placeholder="app/ or app/*/config"
          onDone={(text) => askFor(text, at)}
        />
      </label>
      <label>
        Event type
        <select
          value={only ?? ''}
          onChange={({ currentTarget: { value } }) => goWith({ only: value })}
        >
          <option value="">All</option>
          <option value="put">Put</option>
          <option value="delete">Delete</option>
        </select>
      </label>
      <label>
        Start revision
        <LateInput
          type="number"
          min={1}
          placeholder="latest"
          value={revision === 0 ? '' : String(revision)}
          onDone={(rev) => goWith({ rev })}
        />
      </label>
    </form>
  );
}

function Ended({ by, again }: { readonly by: ClientError; readonly again: () => void }): VNode {
  if (by.code === 'permission-denied') {
    return (
      <Notice tone="quiet" title="Permission denied for some of these keys">
        Enter a prefix that you have permission to read.{' '}
        <a href={placeHref('access')}>View your permissions</a>
      </Notice>
    );
  }
  if (by.code !== 'compacted') return <Failure of={by} again={again} />;
  const oldest = by.compactRevision ?? 1;
  return (
    <Notice
      tone="warn"
      title="The start revision has been compacted"
      action={
        <>
          <button onClick={() => goWith({ rev: String(oldest) })}>
            Watch from revision {countText(oldest)}
          </button>
          <button onClick={() => goWith({ rev: '' })}>Watch from latest</button>
        </>
      }
    >
      The oldest available revision is {countText(oldest)}.
    </Notice>
  );
}

function Rows({ of, where }: { readonly of: Feed; readonly where: string }): VNode {
  const { feed, isOn, failure } = of;
  const [limit, setLimit] = useState(ROWS);
  const [open, setOpen] = useState(-1);
  useEffect(() => setOpen(-1), [feed]);
  const rows = feed.rows(limit);
  const all = Math.min(feed.log.count - feed.heldCount, ROWS_MAX);
  const gone = feed.log.count - feed.heldCount - rows.length;
  return (
    <Card class="feed">
      <header>
        <State feed={feed} isOn={isOn} hasEnded={failure !== null} />
        <Rate log={feed.log} />
      </header>
      {rows.length === 0 && failure === null && (
        <p class="muted nothing">{isOn ? `No changes yet. Watching ${where}.` : ''}</p>
      )}
      <ol>
        {rows.map((change) => (
          <ChangeRow
            key={change.id}
            change={change}
            isOpen={change.id === open}
            onToggle={(isOpen) => {
              // What one reads shall not move away.
              if (isOpen) feed.pause();
              setOpen(isOpen ? change.id : -1);
            }}
          />
        ))}
      </ol>
      {gone > 0 && (
        <footer class="row muted">
          {countOf(gone, 'older change')} not shown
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

interface StateProps {
  readonly feed: ChangeFeed;
  readonly isOn: boolean;
  readonly hasEnded: boolean;
}

function State({ feed, isOn, hasEnded }: StateProps): VNode {
  if (hasEnded) return <strong>Stopped</strong>;
  if (!isOn) return <strong class="muted">Connecting…</strong>;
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
  const { heldCount, isFull } = feed;
  return (
    <div class="row" role="status">
      <strong>Paused</strong>
      <button class="small main" onClick={() => feed.resume()}>
        Resume
      </button>
      <span class="muted">
        {countOf(heldCount, 'new change')}
        {isFull && '. The buffer is full; later changes load when you resume.'}
      </span>
    </div>
  );
}
