/** The History page, for one key or for a prefix. */
import { escapeBytes } from '@conclave/base';
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { OwnPermissionsProvider } from '../access/own-permissions.js';
import { authorAddress, authorName, fetchAuthors } from '../authors/authors.js';
import { formText } from '../components/controls.js';
import { ChangedKey } from '../components/key-names.js';
import { Card, Notice, Page } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { TimeBar, useTimeline } from '../components/time-bar.js';
import {
  type Timeline,
  buildTimeline,
  revisionAt,
  shortTime,
  stepOf,
} from '../components/timeline.js';
import { ValueDiff } from '../components/value-diff.js';
import { agoText, countOf, countText } from '../format/units.js';
import { fieldToParam, keyToParam, paramToField, paramToKey } from '../key-param.js';
import { lacksLeader } from '../leader.js';
import { useQuery } from '../query.js';
import { navigate, parentFolder, route, routeHref, routeRevision, updateParams } from '../route.js';
import { type ChangedKeys, describeKeyChange, fetchChangedKeys } from './changed-keys.js';
import { KeyHistory } from './key-history.js';
import { RollbackButton } from './rollback-dialog.js';

export function HistoryPage(): VNode {
  const { at = '', key = '' } = route.value.params;
  return key === '' ? <PrefixHistoryPage at={at} /> : <KeyHistoryPage name={key} />;
}

function KeyHistoryPage({ name }: { readonly name: string }): VNode {
  const key = paramToKey(name);
  return (
    <Page
      title="History"
      description={
        <a href={routeHref('keys', { at: parentFolder(name), key: name })}>
          <code class="key">{escapeBytes(key)}</code>
        </a>
      }
      actions={
        <a class="button" href={routeHref('history', { at: parentFolder(name) })}>
          View changes in this folder
        </a>
      }
    >
      <OwnPermissionsProvider>
        <KeyHistory key={name} name={key} />
      </OwnPermissionsProvider>
    </Page>
  );
}

function PrefixHistoryPage({ at }: { readonly at: string }): VNode {
  const revision = routeRevision();
  const rev = revision === 0 ? '' : String(revision);
  return (
    <Page
      title="History"
      description="View the change history of a key, or compare two revisions."
      actions={
        <a class="button" href={routeHref('keys', { at, rev })}>
          {revision === 0 ? 'Browse keys' : 'Browse keys at this revision'}
        </a>
      }
    >
      <form
        class="card row question"
        onSubmit={(event) => {
          event.preventDefault();
          const key = formText(event.currentTarget, 'key');
          if (key !== '') navigate('history', { key: fieldToParam(key) });
        }}
      >
        <label class="grow">
          Key
          <input name="key" placeholder="app/config" autoComplete="off" />
        </label>
        <button>View history</button>
      </form>
      <TimeBar />
      <OwnPermissionsProvider>
        <Comparison />
      </OwnPermissionsProvider>
    </Page>
  );
}

// Compares the keys with a prefix at two revisions.

const ROWS = 100;
const ROWS_MAX = 5_000;
const MINUTE_MS = 60_000;
/** Time ranges before the selected revision, by the value of the `span` parameter. */
const SPANS: Readonly<Record<string, readonly [text: string, ms: number]>> = {
  '10m': ['10 minutes', 10 * MINUTE_MS],
  '1h': ['1 hour', 60 * MINUTE_MS],
  '1d': ['1 day', 1_440 * MINUTE_MS],
  '1w': ['1 week', 10_080 * MINUTE_MS],
  all: ['All history', Number.POSITIVE_INFINITY],
};
const SPAN = '1h';

export function Comparison(): VNode {
  const query = useTimeline();
  return (
    <QueryView query={query}>
      {(value) => <ComparisonCard timeline={buildTimeline(value)} />}
    </QueryView>
  );
}

interface RevisionRange {
  readonly from: number;
  /** 0 for the latest revision. */
  readonly to: number;
}

function ComparisonCard({ timeline }: { readonly timeline: Timeline }): VNode {
  const { at = '', from: since = '', span = since === '' ? SPAN : '' } = route.value.params;
  const moment = routeRevision();
  const [refreshCount, setRefreshCount] = useState(0);
  // Memoized, so that the range does not move while the user reads the result.
  const other = useMemo(
    () => Number(since) || revisionBefore(timeline, moment, SPANS[span]?.[1] ?? 0),
    [since, span, moment, refreshCount],
  );
  // Always compare the earlier revision to the later one.
  const isReversed = moment !== 0 && moment < other;
  const [from, to] = isReversed ? [moment, other] : [other, moment];
  const end = to === 0 ? 'now' : momentText(timeline, to);
  return (
    <Card title="Compare revisions">
      <div class="stack">
        <ComparisonForm
          from={from}
          span={span}
          isLatest={moment === 0}
          onSubmit={() => setRefreshCount(refreshCount + 1)}
        />
        <RollbackButton
          key={at}
          at={at}
          revision={from}
          onDone={() => setRefreshCount((count) => count + 1)}
        />
        <ComparisonResult
          key={`${at} ${from} ${to} ${refreshCount}`}
          {...{ at, from, to }}
          between={`Between ${momentText(timeline, from)} and ${end}`}
        />
      </div>
    </Card>
  );
}

interface ComparisonFormProps {
  readonly from: number;
  readonly span: string;
  readonly isLatest: boolean;
  /** Called even if the parameters are unchanged. */
  readonly onSubmit: () => void;
}

function ComparisonForm({ from, span, isLatest, onSubmit }: ComparisonFormProps): VNode {
  const { at = '' } = route.value.params;
  return (
    <form
      class="row question"
      onSubmit={(event) => {
        event.preventDefault();
        const since = formText(event.currentTarget, 'from');
        const isNew = since !== String(from);
        const prefix = fieldToParam(formText(event.currentTarget, 'at'), at);
        updateParams({ at: prefix, ...(isNew ? { from: since, span: '' } : {}) });
        onSubmit();
      }}
    >
      <label>
        Key prefix
        <input name="at" key={at} defaultValue={paramToField(at)} autoComplete="off" />
      </label>
      <label>
        From revision
        <input name="from" type="number" required key={from} min={1} defaultValue={String(from)} />
      </label>
      <button>Compare</button>
      <fieldset class="spans">
        <legend>{isLatest ? 'Time range' : 'Time range before the selected revision'}</legend>
        {Object.entries(SPANS).map(([name, [text]]) => (
          <button
            key={name}
            type="button"
            aria-pressed={name === span}
            onClick={() => {
              updateParams({ span: name, from: '' });
              onSubmit();
            }}
          >
            {text}
          </button>
        ))}
      </fieldset>
    </form>
  );
}

/** Returns the revision that was current `ms` before revision `to`. */
function revisionBefore(timeline: Timeline, to: number, ms: number): number {
  const end = to === 0 ? 0 : (timeline.moments[stepOf(timeline, to)]?.timeMs ?? 0);
  return revisionAt(timeline, (end === 0 ? Date.now() : end) - ms);
}

function momentText(timeline: Timeline, revision: number): string {
  const { timeMs = 0 } = timeline.moments[stepOf(timeline, revision)] ?? {};
  const name = `revision ${countText(revision)}`;
  return timeMs === 0 ? name : `${shortTime(timeMs, Date.now())} (${name})`;
}

interface ComparisonResultProps extends RevisionRange {
  readonly at: string;
  readonly between: string;
}

function ComparisonResult({ at, from, to, between }: ComparisonResultProps): VNode {
  const [limit, setLimit] = useState(ROWS);
  const query = useQuery(
    (client, signal) => {
      const comparison = { prefix: paramToKey(at), fromRevision: from, toRevision: to };
      return fetchChangedKeys(client, comparison, limit, signal);
    },
    [at, from, to, limit],
  );
  return (
    <QueryView query={query}>
      {(found) => (
        <>
          <p>
            <span class="muted">{between}:</span> {summaryOf(found)}
          </p>
          <ul class="changed-keys">
            {found.changes.map((change) => (
              <ChangedKey
                key={keyToParam(change.key)}
                name={change.key}
                label={describeKeyChange(change)}
              >
                <Difference
                  name={change.key}
                  from={from}
                  to={found.toRevision}
                  isLatest={to === 0}
                />
              </ChangedKey>
            ))}
          </ul>
          {found.hasMore && limit < ROWS_MAX && (
            <button type="button" onClick={() => setLimit(Math.min(ROWS_MAX, limit * 4))}>
              Show more
            </button>
          )}
          {found.hidesSome && (
            <Notice tone="quiet" title="Some keys are hidden">
              The comparison includes only keys that you have permission to read.
            </Notice>
          )}
        </>
      )}
    </QueryView>
  );
}

function summaryOf({ changes, hasMore }: ChangedKeys): string {
  if (hasMore) return `more than ${countText(changes.length)} keys changed`;
  return changes.length === 0 ? 'no changes' : `${countOf(changes.length, 'key')} changed`;
}

interface DifferenceProps extends RevisionRange {
  readonly name: Uint8Array;
  readonly isLatest: boolean;
}

/** Loads the last author separately, so that the diff does not wait for it. */
function LastAuthor({ name, to }: Pick<DifferenceProps, 'name' | 'to'>): VNode | null {
  const { value } = useQuery(
    (client) => fetchAuthors(client, { key: name, maxRevision: to, limit: 1 }),
    [keyToParam(name), to],
  );
  const author = value?.authors[0];
  if (author === undefined || author.timeMs === 0) return null;
  const parts = [authorName(author), authorAddress(author), agoText(author.timeMs)];
  return <p class="muted">Last changed by {parts.filter((part) => part !== '').join(', ')}</p>;
}

function Difference({ name, from, to, isLatest }: DifferenceProps): VNode {
  const query = useQuery(
    async (client) => {
      const [before, after] = await Promise.all([
        client.kv.get(name, { revision: from, serializable: lacksLeader.peek() }),
        client.kv.get(name, { revision: to, serializable: lacksLeader.peek() }),
      ]);
      return { before, after };
    },
    [keyToParam(name), from, to],
  );
  const rev = isLatest ? '' : String(to);
  return (
    <div class="stack">
      <QueryView query={query}>
        {({ before, after }) => (
          <>
            <ValueDiff before={before?.value ?? null} after={after?.value ?? null} />
            <LastAuthor name={name} to={to} />
            <div class="actions">
              <a class="button" href={routeHref('history', { key: keyToParam(name), rev })}>
                View key history
              </a>
            </div>
          </>
        )}
      </QueryView>
    </div>
  );
}
