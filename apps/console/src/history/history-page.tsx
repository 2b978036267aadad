/** The History page, for one key or for a prefix. */
import { escapeBytes } from '@conclave/base';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { OwnPermissionsProvider } from '../access/own-permissions.js';
import { authorAddress, authorName, fetchAuthors } from '../authors/authors.js';
import { Field, formText, parseRevision } from '../components/controls.js';
import { ChangedKey } from '../components/key-names.js';
import { Card, Notice, Page } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { TimeBar } from '../components/time-bar.js';
import { type Moment, shortTime } from '../components/timeline.js';
import { ValueDiff } from '../components/value-diff.js';
import { agoText, countOf, countText } from '../format/units.js';
import { fieldToParam, keyToParam, paramToField, paramToKey } from '../key-param.js';
import { fetchOwnReport, lacksLeader } from '../leader.js';
import { useQuery } from '../query.js';
import { navigate, parentFolder, route, routeHref, routeRevision, updateParams } from '../route.js';
import { type ChangedKeys, describeKeyChange, fetchChangedKeys } from './changed-keys.js';
import { type ComparisonRange, resolveRange } from './comparison-range.js';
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
          Browse keys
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

interface RevisionRange {
  readonly from: number;
  /** 0 for the latest revision. */
  readonly to: number;
}

/** The fields that the user has edited since the URL last changed. */
interface TypedFields {
  /** Encoded as a URL parameter. */
  readonly at?: string;
  readonly from?: string;
}

/** Every button uses the text of the fields, whether or not it has been submitted. */
export function Comparison(): VNode {
  const { at = '', from: since = '', span = since === '' ? SPAN : '' } = route.value.params;
  const selected = routeRevision();
  const [refreshCount, setRefreshCount] = useState(0);
  const refresh = (): void => setRefreshCount((count) => count + 1);
  // Not polled, so that the range does not move while the user reads the result.
  const range = useQuery(
    (client) => {
      const selection = {
        since: parseRevision(since) ?? 0,
        spanMs: SPANS[span]?.[1] ?? 0,
        selected,
      };
      return resolveRange(client, selection, async () => (await fetchOwnReport(client)).nowMs);
    },
    [since, span, selected, refreshCount],
  );
  const [typed, setTyped] = useState<TypedFields>({});
  useEffect(() => setTyped({}), [at, since, span]);
  const fields = { at, from: String(range.value?.from.revision ?? ''), ...typed };
  const submit = (newSpan?: string): void => {
    const start = typed.from === undefined ? {} : { from: typed.from.trim(), span: '' };
    updateParams({
      at: fields.at,
      ...(newSpan === undefined ? start : { span: newSpan, from: '' }),
    });
    setTyped({});
  };
  return (
    <Card title="Compare revisions">
      <div class="stack">
        <ComparisonForm
          fields={fields}
          isValid={typed.from === undefined || parseRevision(typed.from) !== null}
          span={typed.from === undefined ? span : ''}
          onInput={(changes) => setTyped({ ...typed, ...changes })}
          onSubmit={(newSpan) => {
            submit(newSpan);
            refresh();
          }}
        />
        <RollbackButton
          at={fields.at}
          revision={parseRevision(fields.from)}
          onOpen={() => submit()}
          onDone={refresh}
        />
        <ListScope isOutdated={Object.keys(typed).length > 0} selected={selected} />
        <QueryView query={range}>{(value) => <RangeResult at={at} range={value} />}</QueryView>
      </div>
    </Card>
  );
}

/** Explains why the list differs from what a rollback would undo. */
function ListScope(props: {
  readonly isOutdated: boolean;
  readonly selected: number;
}): VNode | null {
  if (props.isOutdated) {
    return (
      <Notice tone="warn" title="This list is for the previous prefix and revision">
        Select Compare to update it.
      </Notice>
    );
  }
  if (props.selected === 0) return null;
  return (
    <Notice tone="quiet" title={`This list ends at revision ${countText(props.selected)}`}>
      A rollback also undoes all later changes.
    </Notice>
  );
}

interface ComparisonFormProps {
  readonly fields: Required<TypedFields>;
  /** Also true while the range is loading, which the click on Compare may itself have caused. */
  readonly isValid: boolean;
  readonly span: string;
  readonly onInput: (changes: TypedFields) => void;
  /** Called even if the parameters are unchanged. `span` is set if the user clicked a time range. */
  readonly onSubmit: (span?: string) => void;
}

function ComparisonForm(props: ComparisonFormProps): VNode {
  const { fields, isValid, span, onInput, onSubmit } = props;
  return (
    <form
      class="row question"
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit();
      }}
    >
      <Field
        label="Key prefix"
        name="at"
        value={paramToField(fields.at)}
        onInput={(text) => onInput({ at: fieldToParam(text, fields.at) })}
      />
      <Field
        label="From revision"
        name="from"
        inputMode="numeric"
        value={fields.from}
        onInput={(from) => onInput({ from })}
      />
      <button disabled={!isValid}>Compare</button>
      <fieldset class="spans">
        <legend>
          {routeRevision() === 0 ? 'Time range' : 'Time range before the selected revision'}
        </legend>
        {Object.entries(SPANS).map(([name, [text]]) => (
          <button
            key={name}
            type="button"
            aria-pressed={name === span}
            onClick={() => onSubmit(name)}
          >
            {text}
          </button>
        ))}
      </fieldset>
    </form>
  );
}

function RangeResult(props: { readonly at: string; readonly range: ComparisonRange }): VNode {
  const { from, to, isShortened } = props.range;
  return (
    <>
      {isShortened && (
        <Notice tone="quiet" title="The comparison covers only part of this time range">
          Earlier revisions have been compacted, or their times are unknown.
        </Notice>
      )}
      <ComparisonResult
        key={props.at}
        at={props.at}
        from={from.revision}
        to={to?.revision ?? 0}
        between={`Between ${momentText(from)} and ${to === null ? 'now' : momentText(to)}`}
      />
    </>
  );
}

function momentText({ revision, timeMs }: Moment): string {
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
