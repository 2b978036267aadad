/** Finding locks scans all leases, so the polling interval grows with their number. */
import { useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { countOf, spanText } from '../format/units.js';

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

export function PollIntervalNote({
  of,
  refresh,
}: {
  readonly of: LeasePolling;
  readonly refresh: () => void;
}): VNode {
  const { intervalMs, leaseCount } = of;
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
