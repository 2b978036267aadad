/** Who holds which lock, and who waits for it. Elections are locks whose holder leads. */
import { useMemo, useRef, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { encodeUtf8, hexId, shownBytes } from '@conclave/base';
import { InsightService, type LockPlace, type LockQueue, type LocksResponse } from '@conclave/wire';
import { useAsked } from '../asked.js';
import { Command } from '../parts/command.js';
import { Shown } from '../parts/failure.js';
import { FindField } from '../parts/find-field.js';
import { Card, Notice, Tag } from '../parts/layout.js';
import { leftText } from '../parts/left-text.js';
import { agoText, countOf, countText, timeText } from '../parts/units.js';
import { place as here, keyHref, placeHref } from '../place.js';
import {
  type PlaceState,
  isQuiet,
  isStranger,
  ownerOf,
  placeState,
  queueSummary,
  Turns,
} from './lock-words.js';
import { PaceNote, usePace } from './pace.js';
import { Revoke } from './revoke.js';
import { type AuthorOf, useAuthors } from './use-authors.js';

interface Ending {
  readonly lease: bigint;
  readonly owner: string;
}

export function LocksView(): VNode {
  const { find = '' } = here.value.params;
  const pace = usePace();
  const [ending, setEnding] = useState<Ending | null>(null);
  const asked = useAsked(
    async (client) => {
      const answer = await client.request(InsightService.locks, { find: encodeUtf8(find) });
      pace.learn(answer.leaseCount);
      return answer;
    },
    [find],
    pace.everyMs,
  );
  return (
    <>
      <FindField label="Search by lock name" />
      <PaceNote of={pace} again={asked.again} />
      <Shown of={asked}>
        {(answer) => <Locks answer={answer} find={find} onEnd={setEnding} />}
      </Shown>
      {ending !== null && (
        <Revoke {...ending} onClose={() => setEnding(null)} onDone={asked.again} />
      )}
    </>
  );
}

interface LocksProps {
  readonly answer: LocksResponse;
  readonly find: string;
  readonly onEnd: (ending: Ending) => void;
}

function Locks({ answer, find, onEnd }: LocksProps): VNode {
  const { locks, lockCount, hidesSome } = answer;
  const turns = useRef(new Turns()).current;
  useMemo(() => turns.see(locks, Date.now()), [locks]);
  const places = useMemo(() => locks.flatMap((lock) => lock.places), [locks]);
  const authorOf = useAuthors(places);
  return (
    <>
      {locks.map((lock) => (
        <Lock
          key={shownBytes(lock.name)}
          lock={lock}
          sinceMs={turns.since(lock)}
          authorOf={authorOf}
          onEnd={onEnd}
        />
      ))}
      {locks.length === 0 && <Nothing find={find} hidesSome={hidesSome} />}
      {lockCount > locks.length && (
        <p class="muted">
          Showing {countText(locks.length)} of {countOf(lockCount, 'lock')}, longest queues first.
          Search by name to find others.
        </p>
      )}
      {hidesSome && (find !== '' || locks.length > 0) && (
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

interface NothingProps {
  readonly find: string;
  readonly hidesSome: boolean;
}

function Nothing({ find, hidesSome }: NothingProps): VNode {
  if (find === '' && hidesSome) {
    return (
      <Notice tone="quiet" title="No locks that you have permission to view">
        <a href={placeHref('access')}>View your permissions</a>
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
  /** When somebody else has got it while one looked; 0: nobody has. */
  readonly sinceMs: number;
  readonly authorOf: AuthorOf;
  readonly onEnd: (ending: Ending) => void;
}

function Lock({ lock, sinceMs, authorOf, onEnd }: LockProps): VNode {
  const { name, places, placeCount } = lock;
  const more = placeCount - places.length;
  return (
    <Card class="lock">
      <header>
        <h2>
          <code>{shownBytes(name)}</code>
        </h2>
        <span class="muted">{queueSummary(lock)}</span>
      </header>
      <ol>
        {places.map((place, at) => (
          <Place
            key={place.createRevision}
            lock={lock}
            place={place}
            state={placeState(lock, at)}
            sinceMs={at === 0 ? sinceMs : 0}
            authorOf={authorOf}
            onEnd={onEnd}
          />
        ))}
      </ol>
      {more > 0 && <p class="muted">and {countText(more)} more in the queue</p>}
    </Card>
  );
}

interface PlaceProps extends LockProps {
  readonly place: LockPlace;
  readonly state: PlaceState;
}

function Place({ lock, place, state, sinceMs, authorOf, onEnd }: PlaceProps): VNode {
  const isHolder = state === 'holding';
  const author = authorOf(place);
  const owner = ownerOf(place, author);
  const { key, lease, createRevision } = place;
  const cameMs = author?.timeMs ?? 0;
  return (
    <li class={sinceMs > 0 ? 'place taken' : 'place'}>
      <Tag tone={isHolder ? 'good' : 'quiet'}>{state}</Tag>
      <div class="owner">
        <strong>{owner}</strong>
        {place.value.length > 0 && author !== null && (
          <span class="muted">
            {[author.user, author.address].filter((part) => part !== '').join(' at ')}
          </span>
        )}
        <span class="muted" title={cameMs === 0 ? undefined : timeText(cameMs)}>
          {sinceMs > 0
            ? `acquired ${agoText(sinceMs)}`
            : cameMs > 0 && `requested ${agoText(cameMs)}`}
        </span>
      </div>
      <Left of={place} />
      <a class="muted token" href={keyHref(key)} title="The create revision of this key">
        fencing token {countText(createRevision)}
      </a>
      {lease !== 0n && (
        <button
          class="small"
          title={`Revoke lease ${hexId(lease)}`}
          aria-label={`${isHolder ? 'Release' : 'Remove'} ${owner}`}
          onClick={() => onEnd({ lease, owner })}
        >
          {isHolder ? 'Release' : 'Remove'}
        </button>
      )}
      {isStranger(lock, place) && lease === 0n && (
        <p class="warn-text">
          This key has no lease, so it never expires and blocks all later waiters. Delete it if it
          is not part of the lock.
        </p>
      )}
    </li>
  );
}

function Left({ of }: { readonly of: LockPlace }): VNode {
  const { lease, ttl, grantedTtl } = of;
  if (lease === 0n) return <span class="left" />;
  const text = `TTL ${leftText(ttl)} of ${leftText(grantedTtl)}`;
  if (!isQuiet(of)) return <span class="left muted">{text}</span>;
  const end = ttl > 0 ? `in ${leftText(ttl)}` : 'now';
  return (
    <span class="left warn-text" title={text}>
      lease not renewed, expires {end}
    </span>
  );
}
