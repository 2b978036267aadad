/** Lists leases with their remaining TTLs and attached keys. */
import { encodeUtf8, escapeBytes, hexId } from '@conclave/base';
import type { LeaseInfo } from '@conclave/sdk';
import { InsightService, type LeaseRow, type LeasesResponse } from '@conclave/wire';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { SearchField } from '../components/controls.js';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { useTick } from '../components/hooks.js';
import { KeyNames } from '../components/key-names.js';
import { Card, Notice } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { countOf, countText, countdownText, spanText } from '../format/units.js';
import { lacksLeader } from '../leader.js';
import { useQuery } from '../query.js';
import { keyHref, route } from '../route.js';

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
      {find !== '' && <PollIntervalNote {...polling} refresh={query.refresh} />}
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
  useTick();
  const { leases, more, leaseCount, hidesSome, receivedMs } = listing;
  // Leases do not expire without a leader.
  const elapsed = lacksLeader.value ? 0 : Math.floor((performance.now() - receivedMs) / 1_000);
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

// Revokes a lease after previewing the keys that will be deleted.

const KEYS_MAX = 50;

interface RevokeProps {
  readonly lease: bigint;
  /** The lease's owner, if known. */
  readonly owner?: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function RevokeLeaseDialog({ lease, owner, onClose, onDone }: RevokeProps): VNode {
  const query = useQuery((client) => client.leases.info(lease), [lease]);
  const run: DialogAction = async (client) => {
    await client.leases.revoke(lease);
    onDone();
  };
  return (
    <Dialog
      title={
        owner === undefined ? `Revoke lease ${hexId(lease)}?` : `Revoke the lease of ${owner}?`
      }
      onClose={onClose}
      isReady={query.value !== null}
      action={{ name: 'Revoke lease', isDestructive: true, run }}
    >
      <p>
        The lease {owner !== undefined && <code>{hexId(lease)}</code>} is revoked immediately. Its
        client may continue to run, and may not detect the revocation until its next keepalive.
      </p>
      {query.value === null && query.failure === null && !query.isLoading ? (
        <Notice tone="quiet" title="This lease has already expired or been revoked" />
      ) : (
        <QueryView query={query}>{(info) => info !== null && <AttachedKeys of={info} />}</QueryView>
      )}
    </Dialog>
  );
}

function AttachedKeys({ of: { keys } }: { readonly of: LeaseInfo }): VNode {
  if (keys.length === 0) return <p>No keys are attached to this lease.</p>;
  return (
    <div>
      <p>
        <strong>{countOf(keys.length, 'key')}</strong> will be deleted:
      </p>
      <KeyNames of={keys.slice(0, KEYS_MAX)} count={keys.length} />
    </div>
  );
}

// Finding locks scans all leases, so the polling interval grows with their number.

/** A scan takes about 1 µs per lease, so these steps use at most 2% of a member's time. */
const STEPS: readonly (readonly [leases: number, everyMs: number])[] = [
  [40_000, 2_000],
  [200_000, 10_000],
];
const SLOWEST_MS = 60_000;

export interface LeasePolling {
  readonly intervalMs: number;
  readonly leaseCount: number;
  /** Call this with each response. */
  setLeaseCount(leaseCount: number): void;
}

export function useLeasePolling(): LeasePolling {
  const [leaseCount, setLeaseCount] = useState(0);
  const step = STEPS.find(([leases]) => leaseCount <= leases);
  return { intervalMs: step?.[1] ?? SLOWEST_MS, leaseCount, setLeaseCount };
}

export function PollIntervalNote(props: LeasePolling & { readonly refresh: () => void }): VNode {
  const { intervalMs, leaseCount, refresh } = props;
  if (intervalMs === STEPS[0]?.[1]) return <></>;
  return (
    <p class="row muted pace">
      The cluster has {countOf(leaseCount, 'lease')}, so the refresh interval is{' '}
      {spanText(intervalMs)}.
      <button class="small" onClick={refresh}>
        Refresh
      </button>
    </p>
  );
}
