/** Leases: how long each has, and what hangs on it. */
import { useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { encodeUtf8, hexId, shownBytes } from '@conclave/base';
import { InsightService, type LeaseRow, type LeasesResponse } from '@conclave/wire';
import { useAsked } from '../asked.js';
import { Shown } from '../parts/failure.js';
import { FindField } from '../parts/find-field.js';
import { Card, Notice } from '../parts/layout.js';
import { countOf, countText } from '../parts/units.js';
import { keyHref, place } from '../place.js';
import { leftText } from '../parts/left-text.js';
import { PaceNote, usePace } from './pace.js';
import { useTick } from './rate.js';
import { Revoke } from './revoke.js';

const AGAIN_MS = 2_000;

interface Seen extends LeasesResponse {
  /** By this page's clock. */
  readonly seenMs: number;
}

export function LeasesView(): VNode {
  const { find = '' } = place.value.params;
  const pace = usePace();
  const [ending, setEnding] = useState(0n);
  const asked = useAsked<Seen>(
    async (client) => {
      const answer = await client.request(InsightService.leases, { find: encodeUtf8(find) });
      pace.learn(answer.leaseCount);
      return { ...answer, seenMs: performance.now() };
    },
    [find],
    // The first ones are found at once.
    find === '' ? AGAIN_MS : pace.everyMs,
  );
  return (
    <>
      <FindField label="Search by lease ID or key" />
      {find !== '' && <PaceNote of={pace} again={asked.again} />}
      <Shown of={asked}>{(seen) => <Leases seen={seen} find={find} onEnd={setEnding} />}</Shown>
      {ending !== 0n && (
        <Revoke lease={ending} onClose={() => setEnding(0n)} onDone={asked.again} />
      )}
    </>
  );
}

interface LeasesProps {
  readonly seen: Seen;
  readonly find: string;
  readonly onEnd: (lease: bigint) => void;
}

function Leases({ seen, find, onEnd }: LeasesProps): VNode {
  useTick(1_000);
  const { leases, more, leaseCount, hidesSome, seenMs } = seen;
  const passed = Math.floor((performance.now() - seenMs) / 1_000);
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
              <Row key={hexId(row.lease)} row={row} left={row.ttl - passed} onEnd={onEnd} />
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
  readonly onEnd: (lease: bigint) => void;
}

function Row({ row, left, onEnd }: RowProps): VNode {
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
          {left > 0 ? leftText(left) : 'expiring'}
          <span class="muted"> of {leftText(grantedTtl)}</span>
        </span>
      </td>
      <td>
        <Keys keys={keys} keyCount={keyCount} />
      </td>
      <td class="number">
        <button class="small" aria-label={`Revoke ${id}`} onClick={() => onEnd(lease)}>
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
    <li key={shownBytes(key)}>
      <a href={keyHref(key)}>
        <code>{shownBytes(key)}</code>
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
