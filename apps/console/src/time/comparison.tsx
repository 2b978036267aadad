/** What changed below a prefix between two moments. */
import { useMemo, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { shownBytes } from '@conclave/base';
import type { KeyChange } from '@conclave/wire';
import { useAsked } from '../asked.js';
import { fieldToParam, keyToParam, paramToField, paramToKey } from '../key-text.js';
import { Shown } from '../parts/failure.js';
import { Icon } from '../parts/icons.js';
import { Card, Notice, Tag } from '../parts/layout.js';
import { useTimeline } from '../parts/time-bar.js';
import { agoText, countOf, countText } from '../parts/units.js';
import { goWith, place, placeHref, revisionOfPlace } from '../place.js';
import { askAuthors } from '../parts/ask-authors.js';
import { nameOf, whereOf } from '../parts/author-words.js';
import { type ChangedKeys, changedKeys, kindOf } from './changed-keys.js';
import { textIn } from '../parts/text-in.js';
import { type Timeline, revisionAt, shortTime, stepOf, timelineOf } from '../parts/timeline.js';
import { ValueChange } from '../parts/value-change.js';

const ROWS = 100;
const ROWS_MAX = 5_000;
const MINUTE_MS = 60_000;
/** How far back from the chosen moment, by the name in the address. */
const SPANS: Readonly<Record<string, readonly [text: string, ms: number]>> = {
  '10m': ['10 minutes', 10 * MINUTE_MS],
  '1h': ['1 hour', 60 * MINUTE_MS],
  '1d': ['1 day', 1_440 * MINUTE_MS],
  '1w': ['1 week', 10_080 * MINUTE_MS],
  all: ['All history', Number.POSITIVE_INFINITY],
};
const SPAN = '1h';

export function Comparison(): VNode {
  const asked = useTimeline();
  return <Shown of={asked}>{(value) => <Chosen timeline={timelineOf(value)} />}</Shown>;
}

interface Moments {
  readonly from: number;
  /** 0: now. */
  readonly to: number;
}

function Chosen({ timeline }: { readonly timeline: Timeline }): VNode {
  const { at = '', from: since = '', span = since === '' ? SPAN : '' } = place.value.params;
  const moment = revisionOfPlace();
  const [looks, setLooks] = useState(0);
  // Time goes on, but not under what somebody reads.
  const other = useMemo(
    () => Number(since) || before(timeline, moment, SPANS[span]?.[1] ?? 0),
    [since, span, moment, looks],
  );
  // Whichever was first.
  const isBehind = moment !== 0 && moment < other;
  const [from, to] = isBehind ? [moment, other] : [other, moment];
  const end = to === 0 ? 'now' : momentText(timeline, to);
  return (
    <Card title="Compare revisions">
      <div class="stack">
        <Question from={from} span={span} isNow={moment === 0} onAsk={() => setLooks(looks + 1)} />
        <Answer
          key={`${at} ${from} ${to} ${looks}`}
          {...{ at, from, to }}
          between={`Between ${momentText(timeline, from)} and ${end}`}
        />
      </div>
    </Card>
  );
}

interface QuestionProps {
  readonly from: number;
  readonly span: string;
  readonly isNow: boolean;
  /** Also when it is the same question. */
  readonly onAsk: () => void;
}

function Question({ from, span, isNow, onAsk }: QuestionProps): VNode {
  const { at = '' } = place.value.params;
  return (
    <form
      class="row question"
      onSubmit={(event) => {
        event.preventDefault();
        const since = textIn(event.currentTarget, 'from');
        const isNew = since !== String(from);
        const prefix = fieldToParam(textIn(event.currentTarget, 'at'), at);
        goWith({ at: prefix, ...(isNew ? { from: since, span: '' } : {}) });
        onAsk();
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
        <legend>{isNow ? 'Time range' : 'Time range before the selected revision'}</legend>
        {Object.entries(SPANS).map(([name, [text]]) => (
          <button
            key={name}
            type="button"
            aria-pressed={name === span}
            onClick={() => {
              goWith({ span: name, from: '' });
              onAsk();
            }}
          >
            {text}
          </button>
        ))}
      </fieldset>
    </form>
  );
}

/** The revision that there was `ms` before `to`. */
function before(timeline: Timeline, to: number, ms: number): number {
  const end = to === 0 ? 0 : (timeline.moments[stepOf(timeline, to)]?.timeMs ?? 0);
  return revisionAt(timeline, (end === 0 ? Date.now() : end) - ms);
}

function momentText(timeline: Timeline, revision: number): string {
  const { timeMs = 0 } = timeline.moments[stepOf(timeline, revision)] ?? {};
  const name = `revision ${countText(revision)}`;
  return timeMs === 0 ? name : `${shortTime(timeMs, Date.now())} (${name})`;
}

interface AnswerProps extends Moments {
  readonly at: string;
  readonly between: string;
}

function Answer({ at, from, to, between }: AnswerProps): VNode {
  const [limit, setLimit] = useState(ROWS);
  const asked = useAsked(
    (client, signal) => {
      const comparison = { prefix: paramToKey(at), fromRevision: from, toRevision: to };
      return changedKeys(client, comparison, limit, signal);
    },
    [at, from, to, limit],
  );
  return (
    <Shown of={asked}>
      {(found) => (
        <>
          <p>
            <span class="muted">{between}:</span> {summaryOf(found)}
          </p>
          <ul class="changed-keys">
            {found.changes.map((change) => (
              <Row
                key={keyToParam(change.key)}
                change={change}
                from={from}
                to={found.toRevision}
                isNow={to === 0}
              />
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
    </Shown>
  );
}

function summaryOf({ changes, hasMore }: ChangedKeys): string {
  if (hasMore) return `more than ${countText(changes.length)} keys changed`;
  return changes.length === 0 ? 'no changes' : `${countOf(changes.length, 'key')} changed`;
}

interface RowProps extends Moments {
  readonly change: KeyChange;
  readonly isNow: boolean;
}

function Row({ change, from, to, isNow }: RowProps): VNode {
  const [isOpen, setOpen] = useState(false);
  const [word, tone] = kindOf(change);
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <Icon name="open" />
          <Tag tone={tone}>{word}</Tag> <code>{shownBytes(change.key)}</code>
        </summary>
        {isOpen && <Difference name={change.key} from={from} to={to} isNow={isNow} />}
      </details>
    </li>
  );
}

interface DifferenceProps extends Moments {
  readonly name: Uint8Array;
  readonly isNow: boolean;
}

/** Who was the last to change it; what it was and is does not wait for that. */
function LastBy({ name, to }: Pick<DifferenceProps, 'name' | 'to'>): VNode | null {
  const { value } = useAsked(
    (client) => askAuthors(client, { key: name, maxRevision: to, limit: 1 }),
    [keyToParam(name), to],
  );
  const author = value?.authors[0];
  if (author === undefined || author.timeMs === 0) return null;
  const parts = [nameOf(author), whereOf(author), agoText(author.timeMs)];
  return <p class="muted">Last changed by {parts.filter((part) => part !== '').join(', ')}</p>;
}

function Difference({ name, from, to, isNow }: DifferenceProps): VNode {
  const asked = useAsked(
    async (client) => {
      const [before, after] = await Promise.all([
        client.kv.get(name, { revision: from }),
        client.kv.get(name, { revision: to }),
      ]);
      return { before, after };
    },
    [keyToParam(name), from, to],
  );
  const rev = isNow ? '' : String(to);
  return (
    <div class="stack">
      <Shown of={asked}>
        {({ before, after }) => (
          <>
            <ValueChange before={before?.value ?? null} after={after?.value ?? null} />
            <LastBy name={name} to={to} />
            <div class="actions">
              <a class="button" href={placeHref('history', { key: keyToParam(name), rev })}>
                View key history
              </a>
            </div>
          </>
        )}
      </Shown>
    </div>
  );
}
