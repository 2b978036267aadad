/** Each kept change of one key: who, when, and what. */
import { useState } from 'preact/hooks';
import type { VNode } from 'preact';
import type { Entry } from '@conclave/sdk';
import { type Author, type AuthorsResponse, InsightService } from '@conclave/wire';
import { useWriteButton } from '../access/own-rights.js';
import { oneKey } from '../access/range-words.js';
import { useAsked } from '../asked.js';
import { keyToParam } from '../key-text.js';
import { Shown } from '../parts/failure.js';
import { Icon } from '../parts/icons.js';
import { Card, Notice, Tag } from '../parts/layout.js';
import { agoText, countText, timeText } from '../parts/units.js';
import { goWith, keyHref, revisionOfPlace } from '../place.js';
import { deedOf, nameOf, whereOf } from '../parts/author-words.js';
import { Restore } from './restore.js';
import { ValueChange } from '../parts/value-change.js';

const ROWS = 50;
const ROWS_MAX = 1_000;
const AGAIN_MS = 10_000;

export function KeyHistory({ name }: { readonly name: Uint8Array }): VNode {
  const [limit, setLimit] = useState(ROWS);
  const asked = useAsked(
    (client) => client.request(InsightService.authors, { key: name, limit }),
    [keyToParam(name), limit],
    AGAIN_MS,
  );
  return (
    <Shown of={asked}>
      {(answer) => (
        <>
          <Changes name={name} answer={answer} again={asked.again} />
          {answer.more && limit < ROWS_MAX && (
            <button type="button" onClick={() => setLimit(Math.min(ROWS_MAX, limit * 4))}>
              Show older changes
            </button>
          )}
          {!answer.more && <Beginning answer={answer} />}
        </>
      )}
    </Shown>
  );
}

interface ChangesProps {
  readonly name: Uint8Array;
  readonly answer: AuthorsResponse;
  readonly again: () => void;
}

function Changes({ name, answer, again }: ChangesProps): VNode {
  const { authors, compactRevision } = answer;
  const [back, setBack] = useState<Entry | null>(null);
  const chosen = revisionOfPlace();
  // At a revision in between the key is what the change before made of it.
  const open = chosen === 0 ? authors[0] : authors.find(({ revision }) => revision <= chosen);
  if (authors.length === 0) {
    return (
      <Notice tone="quiet" title="No history for this key">
        The key never existed, or its history has been compacted.
      </Notice>
    );
  }
  return (
    <Card class="changes">
      <ol>
        {authors.map((author) => (
          <li key={author.revision}>
            <details
              name="change"
              open={author === open}
              onToggle={({ currentTarget }) => {
                const isNews = currentTarget.open && author !== open;
                if (isNews) goWith({ rev: String(author.revision) }, 'replace');
              }}
            >
              <Head author={author} />
              {author === open && (
                <Detail
                  name={name}
                  author={author}
                  isNewest={author === authors[0]}
                  isFirstKept={author.revision <= compactRevision}
                  onBack={setBack}
                />
              )}
            </details>
          </li>
        ))}
      </ol>
      {back !== null && (
        <Restore
          entry={back}
          onClose={() => setBack(null)}
          onDone={() => {
            goWith({ rev: '' }, 'replace');
            again();
          }}
        />
      )}
    </Card>
  );
}

function Head({ author }: { readonly author: Author }): VNode {
  const [deed, tone] = deedOf(author);
  const { timeMs, revision } = author;
  return (
    <summary>
      <Icon name="open" />
      <Tag tone={tone}>{deed}</Tag>{' '}
      <span class="who-did">
        <strong>{nameOf(author)}</strong> <span class="muted">{whereOf(author)}</span>
      </span>{' '}
      {timeMs === 0 ? (
        <span class="muted">author and time unknown</span>
      ) : (
        <time title={timeText(timeMs)}>{agoText(timeMs)}</time>
      )}{' '}
      <span class="muted at">revision {countText(revision)}</span>
    </summary>
  );
}

interface DetailProps {
  readonly name: Uint8Array;
  readonly author: Author;
  readonly isNewest: boolean;
  /** What it was before is compacted. */
  readonly isFirstKept: boolean;
  readonly onBack: (entry: Entry) => void;
}

function Detail({ name, author, isNewest, isFirstKept, onBack }: DetailProps): VNode {
  const { revision, deleted, timeMs } = author;
  const toWrite = useWriteButton(oneKey(name));
  const asked = useAsked(
    async (client) => {
      const at = (when: number): Promise<Entry | null> => client.kv.get(name, { revision: when });
      const [before, after] = await Promise.all([
        isFirstKept ? null : at(revision - 1),
        deleted ? null : at(revision),
      ]);
      return { before, after };
    },
    [keyToParam(name), revision, isFirstKept],
  );
  return (
    <div class="stack">
      {timeMs > 0 && <p class="muted">{timeText(timeMs)}</p>}
      <Shown of={asked}>
        {({ before, after }) => {
          const entry = deleted ? before : after;
          return (
            <>
              {isFirstKept && <p class="muted">The previous value has been compacted.</p>}
              <ValueChange before={before?.value ?? null} after={after?.value ?? null} />
              <div class="actions">
                {entry !== null && (deleted || !isNewest) && (
                  <button type="button" {...toWrite} onClick={() => onBack(entry)}>
                    {deleted ? 'Restore key' : 'Restore this value'}
                  </button>
                )}
                <a class="button" href={keyHref(name, revision)}>
                  Browse keys at this revision
                </a>
              </div>
            </>
          );
        }}
      </Shown>
    </div>
  );
}

/** Where the list ends, and why. */
function Beginning({ answer }: { readonly answer: AuthorsResponse }): VNode | null {
  const { authors, compactRevision, sinceMs } = answer;
  const oldest = authors[authors.length - 1];
  const said: string[] = [];
  if (compactRevision > 0 && oldest?.version !== 1) {
    said.push(`History before revision ${countText(compactRevision)} has been compacted.`);
  }
  if (sinceMs > 0 && authors.some(({ timeMs }) => timeMs === 0)) {
    said.push(`Authors and times are available only for changes after ${timeText(sinceMs)}.`);
  }
  return said.length === 0 ? null : <p class="muted">{said.join(' ')}</p>;
}
