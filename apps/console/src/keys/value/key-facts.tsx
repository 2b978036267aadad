/** What there is to say of a key beside its value. */
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { hexId } from '@conclave/base';
import type { Client, Entry } from '@conclave/sdk';
import { type Author, LeaseService } from '@conclave/wire';
import { useAsked } from '../../asked.js';
import { keyToParam } from '../../key-text.js';
import { askAuthors } from '../../parts/ask-authors.js';
import { leftText } from '../../parts/left-text.js';
import { agoText, bytesText, countOf, countText, timeText } from '../../parts/units.js';
import { placeHref } from '../../place.js';

const LEASE_AGAIN_MS = 10_000;

export function KeyFacts({ entry }: { readonly entry: Entry }): VNode {
  const { value, revision, createRevision, version, lease } = entry;
  const key = keyToParam(entry.keyBytes);
  return (
    <dl class="key-facts">
      <Fact name="Size">
        <span title={countOf(value.length, 'byte')}>{bytesText(value.length)}</span>
      </Fact>
      <Fact name="Revision">
        <a
          href={placeHref('history', { key })}
          title={`Created at revision ${countText(createRevision)}. Click to view the history.`}
        >
          {countText(revision)}
        </a>
      </Fact>
      <Fact name="Version">{countText(version)}</Fact>
      <Changed key={revision} entry={entry} />
      {lease !== 0n && (
        <Fact name="Lease">
          <LeaseLeft id={lease} />
        </Fact>
      )}
    </dl>
  );
}

function Fact({
  name,
  children,
}: {
  readonly name: string;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** Nothing where no member remembers. */
function Changed({ entry: { keyBytes, revision } }: { readonly entry: Entry }): VNode | null {
  const { value } = useAsked(
    (client) => authorOf(client, keyBytes, revision),
    [keyToParam(keyBytes), revision],
  );
  if (value === null || value.timeMs === 0) return null;
  const { timeMs, user, address } = value;
  return (
    <Fact name="Modified">
      <span title={`${timeText(timeMs)}${address === '' ? '' : `, from ${address}`}`}>
        {agoText(timeMs)}
        {user !== '' && ` by ${user}`}
      </span>
    </Fact>
  );
}

/** Null: no member remembers. */
export async function authorOf(
  client: Client,
  key: Uint8Array,
  revision: number,
): Promise<Author | null> {
  const { authors } = await askAuthors(client, { key, revisions: [revision] });
  return authors.find((author) => author.revision === revision) ?? null;
}

/** Counts down by itself; a lease that is renewed is asked about again. */
function LeaseLeft({ id }: { readonly id: bigint }): VNode {
  const asked = useAsked(
    async (client) => {
      const { TTL } = await client.request(LeaseService.leaseTimeToLive, { ID: id });
      return { endMs: Date.now() + 1_000 * TTL, isOver: TTL < 0 };
    },
    [id],
    LEASE_AGAIN_MS,
  );
  const [nowMs, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  const { value } = asked;
  const name = hexId(id);
  if (value === null) return <code>{name}</code>;
  const leftMs = Math.max(0, value.endMs - nowMs);
  return (
    <span title={`Lease ${name}. The key is deleted when the lease expires.`}>
      {value.isOver ? 'expired' : `${leftText(leftMs / 1_000)} left`}
    </span>
  );
}
