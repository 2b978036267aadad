/** A key's size, revision, version, author and lease. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { hexId } from '@conclave/base';
import type { Entry } from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import { useQuery } from '../../query.js';
import { keyToParam } from '../../key-param.js';
import { Fact } from '../../components/layout.js';
import { countdownText } from '../../format/countdown.js';
import { agoText, formatBytes, countOf, countText, timeText } from '../../format/units.js';
import { useAuthor } from '../../authors/use-author.js';
import { routeHref } from '../../route.js';

const LEASE_REFRESH_MS = 10_000;

export function KeyMetadata({ entry }: { readonly entry: Entry }): VNode {
  const { value, revision, createRevision, version, lease } = entry;
  const key = keyToParam(entry.keyBytes);
  return (
    <dl class="key-facts">
      <Fact name="Size">
        <span title={countOf(value.length, 'byte')}>{formatBytes(value.length)}</span>
      </Fact>
      <Fact name="Revision">
        <a
          href={routeHref('history', { key })}
          title={`Created at revision ${countText(createRevision)}. Click to view the history.`}
        >
          {countText(revision)}
        </a>
      </Fact>
      <Fact name="Version">{countText(version)}</Fact>
      <LastModified key={revision} entry={entry} />
      {lease !== 0n && (
        <Fact name="Lease">
          <LeaseCountdown id={lease} />
        </Fact>
      )}
    </dl>
  );
}

/** Renders nothing if no member has a record of the change. */
function LastModified({ entry: { keyBytes, revision } }: { readonly entry: Entry }): VNode | null {
  const value = useAuthor(keyBytes, revision);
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

/** Counts down locally, and polls the TTL to detect renewals. */
function LeaseCountdown({ id }: { readonly id: bigint }): VNode {
  const query = useQuery(
    async (client) => {
      const { TTL } = await client.request(LeaseService.leaseTimeToLive, { ID: id });
      return { endMs: Date.now() + 1_000 * TTL, isExpired: TTL < 0 };
    },
    [id],
    LEASE_REFRESH_MS,
  );
  const [nowMs, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  const { value } = query;
  const name = hexId(id);
  if (value === null) return <code>{name}</code>;
  const leftMs = Math.max(0, value.endMs - nowMs);
  return (
    <span title={`Lease ${name}. The key is deleted when the lease expires.`}>
      {value.isExpired ? 'expired' : `${countdownText(leftMs / 1_000)} left`}
    </span>
  );
}
