/** Lists the retained changes to a key, with their authors and diffs. */
import { escapeBytes } from '@conclave/base';
import { ClientError, type Entry } from '@conclave/sdk';
import { type Author, type AuthorsResponse, InsightService } from '@conclave/wire';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useWriteButton } from '../access/own-permissions.js';
import { keySelection } from '../access/permissions.js';
import { authorAddress, authorName, describeChange } from '../authors/authors.js';
import { Checkbox } from '../components/controls.js';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { Card, Icon, Notice, Tag } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { ValueDiff } from '../components/value-diff.js';
import { agoText, countText, timeText } from '../format/units.js';
import { keyToParam } from '../key-param.js';
import { isLeaseExpired, saveKey } from '../keys/changes/key-changes.js';
import { lacksLeader } from '../leader.js';
import { useQuery } from '../query.js';
import { keyHref, routeRevision, updateParams } from '../route.js';
import { BackupVersions } from './backup-versions.js';

const ROWS = 50;
const ROWS_MAX = 1_000;
const REFRESH_MS = 10_000;

export function KeyHistory({ name }: { readonly name: Uint8Array }): VNode {
  const [limit, setLimit] = useState(ROWS);
  const [restoring, setRestoring] = useState<KeyVersion | null>(null);
  const query = useQuery(
    (client) => client.request(InsightService.authors, { key: name, limit }),
    [keyToParam(name), limit],
    REFRESH_MS,
  );
  return (
    <QueryView query={query}>
      {(response) => (
        <>
          <Changes name={name} response={response} onRestore={setRestoring} />
          {response.more && limit < ROWS_MAX && (
            <button type="button" onClick={() => setLimit(Math.min(ROWS_MAX, limit * 4))}>
              Show older changes
            </button>
          )}
          {!response.more && <HistoryLimitNote response={response} />}
          {!response.more && retainedFrom(response) > 2 && (
            <BackupVersions
              name={name}
              retainedFrom={retainedFrom(response)}
              onRestore={({ value, lease, modRevision: revision }) =>
                setRestoring({ keyBytes: name, value, lease, revision })
              }
            />
          )}
          {restoring !== null && (
            <RestoreDialog
              entry={restoring}
              onClose={() => setRestoring(null)}
              onDone={() => {
                updateParams({ rev: '' }, 'replace');
                query.refresh();
              }}
            />
          )}
        </>
      )}
    </QueryView>
  );
}

/** Returns the oldest revision at which the key's state is known, or 0 if nothing has been compacted. */
function retainedFrom({ authors, compactRevision }: AuthorsResponse): number {
  return Math.min(compactRevision, authors.at(-1)?.revision ?? compactRevision);
}

type KeyVersion = Pick<Entry, 'keyBytes' | 'value' | 'lease' | 'revision'>;

interface ChangesProps {
  readonly name: Uint8Array;
  readonly response: AuthorsResponse;
  readonly onRestore: (entry: Entry) => void;
}

function Changes({ name, response, onRestore }: ChangesProps): VNode {
  const { authors, compactRevision } = response;
  const selected = routeRevision();
  // Expand the last change at or before the selected revision.
  const open = selected === 0 ? authors[0] : authors.find(({ revision }) => revision <= selected);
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
                const isNewlyOpened = currentTarget.open && author !== open;
                if (isNewlyOpened) updateParams({ rev: String(author.revision) }, 'replace');
              }}
            >
              <ChangeHeader author={author} />
              {author === open && (
                <Detail
                  name={name}
                  author={author}
                  isNewest={author === authors[0]}
                  isOldestRetained={author.revision <= compactRevision}
                  onRestore={onRestore}
                />
              )}
            </details>
          </li>
        ))}
      </ol>
    </Card>
  );
}

function ChangeHeader({ author }: { readonly author: Author }): VNode {
  const [action, tone] = describeChange(author);
  const { timeMs, revision } = author;
  return (
    <summary>
      <Icon name="open" />
      <Tag tone={tone}>{action}</Tag>{' '}
      <span class="who-did">
        <strong>{authorName(author)}</strong> <span class="muted">{authorAddress(author)}</span>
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
  /** The previous value has been compacted. */
  readonly isOldestRetained: boolean;
  readonly onRestore: (entry: Entry) => void;
}

function Detail({ name, author, isNewest, isOldestRetained, onRestore }: DetailProps): VNode {
  const { revision, deleted, timeMs } = author;
  const writeButtonProps = useWriteButton(keySelection(name));
  const query = useQuery(
    async (client) => {
      const at = (when: number): Promise<Entry | null> =>
        client.kv.get(name, { revision: when, serializable: lacksLeader.peek() });
      const [before, after] = await Promise.all([
        isOldestRetained ? null : at(revision - 1),
        deleted ? null : at(revision),
      ]);
      return { before, after };
    },
    [keyToParam(name), revision, isOldestRetained],
  );
  return (
    <div class="stack">
      {timeMs > 0 && <p class="muted">{timeText(timeMs)}</p>}
      <QueryView query={query}>
        {({ before, after }) => {
          const entry = deleted ? before : after;
          return (
            <>
              {isOldestRetained && <p class="muted">The previous value has been compacted.</p>}
              <ValueDiff before={before?.value ?? null} after={after?.value ?? null} />
              <div class="actions">
                {entry !== null && (deleted || !isNewest) && (
                  <button type="button" {...writeButtonProps} onClick={() => onRestore(entry)}>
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
      </QueryView>
    </div>
  );
}

/** Explains why older changes or their authors are missing. */
function HistoryLimitNote({ response }: { readonly response: AuthorsResponse }): VNode | null {
  const { authors, compactRevision, sinceMs } = response;
  const oldest = authors[authors.length - 1];
  const notes: string[] = [];
  if (compactRevision > 0 && oldest?.version !== 1) {
    notes.push(`History before revision ${countText(compactRevision)} has been compacted.`);
  }
  if (sinceMs > 0 && authors.some(({ timeMs }) => timeMs === 0)) {
    notes.push(`Authors and times are available only for changes after ${timeText(sinceMs)}.`);
  }
  return notes.length === 0 ? null : <p class="muted">{notes.join(' ')}</p>;
}

// Restores a previous value, unless the key changes after the preview.

interface RestoreProps {
  /** The version to restore. */
  readonly entry: KeyVersion;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function RestoreDialog({ entry, onClose, onDone }: RestoreProps): VNode {
  const [tries, setTries] = useState(0);
  const [dropsLease, setDropsLease] = useState(false);
  const now = useQuery(
    async (client) => ({ entry: await client.kv.get(entry.keyBytes) }),
    [escapeBytes(entry.keyBytes), tries],
  );
  const run: DialogAction = async (client) => {
    if (now.value === null) return;
    const lease = dropsLease ? 0n : entry.lease;
    const write = { key: entry.keyBytes, value: entry.value, base: now.value.entry, lease };
    const { isSaved } = await saveKey(client, write).catch((error: unknown) => {
      if (!isLeaseExpired(error)) throw error;
      const text = "The key's lease has expired, so it can be restored only without a lease.";
      throw new ClientError('not-found', text);
    });
    if (isSaved) return onDone();
    setTries(tries + 1);
    const text = 'Another client modified the key. Review the updated diff and try again.';
    throw new ClientError('conflict', text);
  };
  const isDeleted = now.value?.entry === null;
  return (
    <Dialog
      title={isDeleted ? 'Restore deleted key' : 'Restore previous value'}
      isWide
      isReady={now.value !== null}
      action={{ name: 'Restore', run }}
      onClose={onClose}
    >
      <p>
        This sets <code>{escapeBytes(entry.keyBytes)}</code> to its value at revision{' '}
        {countText(entry.revision)}.
      </p>
      {isDeleted && entry.lease !== 0n && (
        <Checkbox checked={dropsLease} onChange={setDropsLease}>
          Restore the key without a lease, so that it never expires
        </Checkbox>
      )}
      <QueryView query={now}>
        {({ entry: current }) => <ValueDiff before={current?.value ?? null} after={entry.value} />}
      </QueryView>
    </Dialog>
  );
}
