/** Lists the holders and waiters of each lock. An election is a lock whose holder is the leader. */
import { encodeUtf8, escapeBytes, hexId } from '@conclave/base';
import { InsightService, type LockPlace, type LockQueue, type LocksResponse } from '@conclave/wire';
import type { VNode } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { type AuthorLookup, useAuthors } from '../authors/use-author.js';
import { SearchField } from '../components/controls.js';
import { Card, Command, Notice, Tag } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { agoText, countOf, countText, countdownText, timeText } from '../format/units.js';
import { useQuery } from '../query.js';
import { keyHref, route as here, routeHref } from '../route.js';
import { type ExpiringKeyList, ExpiringKeys, listExpiringKeys } from './expiring-keys.js';
import { PollIntervalNote, RevokeLeaseDialog, useLeasePolling } from './leases-view.js';
import {
  HolderTracker,
  type QueueEntryState,
  describeOwner,
  isLeaseOverdue,
  queueEntryState,
  queueSummary,
} from './lock-state.js';

interface RevokeTarget {
  readonly lease: bigint;
  readonly owner: string;
}

export function LocksView(): VNode {
  const { find = '' } = here.value.params;
  const polling = useLeasePolling();
  const [revoking, setRevoking] = useState<RevokeTarget | null>(null);
  const query = useQuery(
    async (client) => {
      const response = await client.request(InsightService.locks, { find: encodeUtf8(find) });
      polling.setLeaseCount(response.leaseCount);
      return { ...response, expiring: await listExpiringKeys(client, find, response.locks) };
    },
    [find],
    polling.intervalMs,
  );
  return (
    <>
      <SearchField label="Search by lock name" />
      <PollIntervalNote {...polling} refresh={query.refresh} />
      <QueryView query={query}>
        {(response) => <Locks response={response} find={find} onRevoke={setRevoking} />}
      </QueryView>
      {revoking !== null && (
        <RevokeLeaseDialog {...revoking} onClose={() => setRevoking(null)} onDone={query.refresh} />
      )}
    </>
  );
}

interface LocksProps {
  readonly response: LocksResponse & { readonly expiring: ExpiringKeyList };
  readonly find: string;
  readonly onRevoke: (revoking: RevokeTarget) => void;
}

function Locks({ response, find, onRevoke }: LocksProps): VNode {
  const { locks, lockCount, hidesSome, expiring } = response;
  const isEmpty = locks.length === 0 && expiring.keys.length === 0 && !expiring.isPartial;
  const tracker = useRef(new HolderTracker()).current;
  useMemo(() => tracker.update(locks, Date.now()), [locks]);
  const places = useMemo(() => locks.flatMap((lock) => lock.places), [locks]);
  const findAuthor = useAuthors(places);
  return (
    <>
      {locks.map((lock) => (
        <Lock
          key={escapeBytes(lock.name)}
          lock={lock}
          sinceMs={tracker.since(lock)}
          findAuthor={findAuthor}
          onRevoke={onRevoke}
        />
      ))}
      <ExpiringKeys {...expiring} />
      {isEmpty && <EmptyState find={find} hidesSome={hidesSome} />}
      {lockCount > locks.length && (
        <p class="muted">
          Showing {countText(locks.length)} of {countOf(lockCount, 'lock')}, longest queues first.
          Search by name to find others.
        </p>
      )}
      {hidesSome && (find !== '' || !isEmpty) && (
        <p class="muted">Some locks are hidden because you do not have permission to read them.</p>
      )}
      {locks.some(({ placeCount, maxHolders }) => placeCount > 1 && maxHolders === 0) && (
        <p class="muted">
          A client marked “unknown” is waiting if the lock is a mutex, but may be a holder if it is
          a semaphore. The number of holders is known once another client joins the queue.
        </p>
      )}
    </>
  );
}

interface EmptyStateProps {
  readonly find: string;
  readonly hidesSome: boolean;
}

function EmptyState({ find, hidesSome }: EmptyStateProps): VNode {
  if (find === '' && hidesSome) {
    return (
      <Notice tone="quiet" title="No locks that you have permission to view">
        <a href={routeHref('access')}>View your permissions</a>
      </Notice>
    );
  }
  if (find !== '') return <Notice tone="quiet" title={`No locks match “${find}”`} />;
  return (
    <Card title="No active locks">
      <div class="stack">
        <p class="muted">
          Locks and elections appear here when a client creates them. For example, run:
        </p>
        <Command>etcdctl lock my-lock sleep 60</Command>
      </div>
    </Card>
  );
}

interface LockProps {
  readonly lock: LockQueue;
  /** When the holder acquired the lock, or 0 if the page did not observe it. */
  readonly sinceMs: number;
  readonly findAuthor: AuthorLookup;
  readonly onRevoke: (revoking: RevokeTarget) => void;
}

function Lock({ lock, sinceMs, findAuthor, onRevoke }: LockProps): VNode {
  const { name, places, placeCount } = lock;
  const more = placeCount - places.length;
  return (
    <Card class="lock">
      <header>
        <h2>
          <code>{escapeBytes(name)}</code>
        </h2>
        <span class="muted">{queueSummary(lock)}</span>
      </header>
      <ol>
        {places.map((entry, at) => (
          <QueueEntry
            key={entry.createRevision}
            entry={entry}
            state={queueEntryState(lock, at)}
            sinceMs={at === 0 ? sinceMs : 0}
            findAuthor={findAuthor}
            onRevoke={onRevoke}
          />
        ))}
      </ol>
      {more > 0 && <p class="muted">and {countText(more)} more in the queue</p>}
    </Card>
  );
}

interface QueueEntryProps extends Omit<LockProps, 'lock'> {
  readonly entry: LockPlace;
  readonly state: QueueEntryState;
}

function QueueEntry({ entry, state, sinceMs, findAuthor, onRevoke }: QueueEntryProps): VNode {
  const isHolder = state === 'holding';
  const author = findAuthor(entry);
  const owner = describeOwner(entry, author);
  const { key, lease, createRevision } = entry;
  const requestedMs = author?.timeMs ?? 0;
  return (
    <li class={sinceMs > 0 ? 'place taken' : 'place'}>
      <Tag tone={isHolder ? 'good' : 'quiet'}>{state}</Tag>
      <div class="owner">
        <strong>{owner}</strong>
        {entry.value.length > 0 && author !== null && (
          <span class="muted">
            {[author.user, author.address].filter((part) => part !== '').join(' at ')}
          </span>
        )}
        <span class="muted" title={requestedMs === 0 ? undefined : timeText(requestedMs)}>
          {sinceMs > 0
            ? `acquired ${agoText(sinceMs)}`
            : requestedMs > 0 && `requested ${agoText(requestedMs)}`}
        </span>
      </div>
      <RemainingTtl of={entry} />
      <a class="muted token" href={keyHref(key)} title="The create revision of this key">
        fencing token {countText(createRevision)}
      </a>
      {lease !== 0n && (
        <button
          class="small"
          title={`Revoke lease ${hexId(lease)}`}
          aria-label={`${isHolder ? 'Release' : 'Remove'} ${owner}`}
          onClick={() => onRevoke({ lease, owner })}
        >
          {isHolder ? 'Release' : 'Remove'}
        </button>
      )}
      {lease === 0n && (
        <p class="warn-text">
          This key has no lease, so it never expires and blocks all later waiters. Delete it once
          its holder has stopped.
        </p>
      )}
    </li>
  );
}

function RemainingTtl({ of }: { readonly of: LockPlace }): VNode {
  const { lease, ttl, grantedTtl } = of;
  if (lease === 0n) return <span class="left" />;
  const text = `TTL ${countdownText(ttl)} of ${countdownText(grantedTtl)}`;
  if (!isLeaseOverdue(of)) return <span class="left muted">{text}</span>;
  const end = ttl > 0 ? `in ${countdownText(ttl)}` : 'now';
  return (
    <span class="left warn-text" title={text}>
      lease not renewed, expires {end}
    </span>
  );
}
