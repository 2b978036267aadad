/** Lists leases with their remaining TTLs and attached keys. */
import { useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { encodeUtf8, hexId, escapeBytes } from '@conclave/base';
import { InsightService, type LeaseRow, type LeasesResponse } from '@conclave/wire';
import { useQuery } from '../query.js';
import { QueryView } from '../components/query-view.js';
import { SearchField } from '../components/search-field.js';
import { Card, Notice } from '../components/layout.js';
import { countOf, countText } from '../format/units.js';
import { keyHref, route } from '../route.js';
import { countdownText } from '../format/countdown.js';
import { PollIntervalNote, useLeasePolling } from './lease-polling.js';
import { useTick } from './rate.js';
import { RevokeLeaseDialog } from './revoke.js';

const REFRESH_MS = 2_000;

interface LeaseListing extends LeasesResponse {
  /** From `performance.now()`. */
  readonly receivedMs: number;
}

export function LeasesView(): VNode {
  const { find = '' } = route.value.params;
  const polling = useLeasePolling();
  const [revoking, setRevoking] = useState(0n);
  const query = useQuery<LeaseListing>(
    async (client) => {
      const response = await client.request(InsightService.leases, { find: encodeUtf8(find) });
      polling.setLeaseCount(response.leaseCount);
      return { ...response, receivedMs: performance.now() };
    },
    [find],
    // Only a search scans all leases.
    find === '' ? REFRESH_MS : polling.intervalMs,
  );
  return (
    <>
      <SearchField label="Search by lease ID or key" />
      {find !== '' && <PollIntervalNote of={polling} refresh={query.refresh} />}
      <QueryView query={query}>
        {(listing) => <Leases listing={listing} find={find} onRevoke={setRevoking} />}
      </QueryView>
      {revoking !== 0n && (
        <RevokeLeaseDialog
          lease={revoking}
          onClose={() => setRevoking(0n)}
          onDone={query.refresh}
        />
      )}
    </>
  );
}

interface LeasesProps {
  readonly listing: LeaseListing;
  readonly find: string;
  readonly onRevoke: (lease: bigint) => void;
}

function Leases({ listing, find, onRevoke }: LeasesProps): VNode {
  useTick(1_000);
  const { leases, more, leaseCount, hidesSome, receivedMs } = listing;
  const elapsed = Math.floor((performance.now() - receivedMs) / 1_000);
  if (leases.length === 0) {
    const none = hidesSome ? 'No leases that you have permission to view' : 'No active leases';
    const title = find === '' ? none : `No leases match “${find}”`;
    return <Notice tone="quiet" title={title} />;
  }
  return (
    <Card title={`${countOf(leaseCount, 'lease')} in the cluster`}>
      <div class="scroll">
        <table class="leases">
          <thead>
            <tr>
              <th>Lease ID</th>
              <th>Remaining TTL</th>
              <th>Attached keys</th>
              <th aria-label="Actions" />
            </tr>
          </thead>
          <tbody>
            {leases.map((row) => (
              <Row key={hexId(row.lease)} row={row} left={row.ttl - elapsed} onRevoke={onRevoke} />
            ))}
          </tbody>
        </table>
      </div>
      {(more || hidesSome) && (
        <footer class="muted">
          {more &&
            `Showing the first ${countText(leases.length)}. Search by lease ID or key to find others. `}
          {hidesSome && 'Leases are hidden if you do not have permission to read their keys.'}
        </footer>
      )}
    </Card>
  );
}

interface RowProps {
  readonly row: LeaseRow;
  readonly left: number;
  readonly onRevoke: (lease: bigint) => void;
}

function Row({ row, left, onRevoke }: RowProps): VNode {
  const { lease, grantedTtl, keys, keyCount } = row;
  const id = hexId(lease);
  return (
    <tr>
      <td>
        <code>{id}</code>
      </td>
      <td class="countdown">
        <meter min={0} max={grantedTtl} value={Math.max(0, left)} aria-label="Remaining TTL" />
        <span>
          {left > 0 ? countdownText(left) : 'expiring'}
          <span class="muted"> of {countdownText(grantedTtl)}</span>
        </span>
      </td>
      <td>
        <Keys keys={keys} keyCount={keyCount} />
      </td>
      <td class="number">
        <button class="small" aria-label={`Revoke ${id}`} onClick={() => onRevoke(lease)}>
          Revoke
        </button>
      </td>
    </tr>
  );
}

const KEYS_SHOWN = 3;

function Keys({ keys, keyCount }: Pick<LeaseRow, 'keys' | 'keyCount'>): VNode {
  if (keyCount === 0) return <span class="muted">none</span>;
  const links = keys.map((key) => (
    <li key={escapeBytes(key)}>
      <a href={keyHref(key)}>
        <code>{escapeBytes(key)}</code>
      </a>
    </li>
  ));
  const rest = keyCount - KEYS_SHOWN;
  return (
    <>
      <ul>{links.slice(0, KEYS_SHOWN)}</ul>
      {rest > 0 && (
        <details>
          <summary>{countOf(rest, 'more key')}</summary>
          <ul>{links.slice(KEYS_SHOWN)}</ul>
          {keyCount > keys.length && (
            <p class="muted">and {countText(keyCount - keys.length)} more</p>
          )}
        </details>
      )}
    </>
  );
}
