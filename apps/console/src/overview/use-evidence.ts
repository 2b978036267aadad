import { useEffect, useState } from 'preact/hooks';
import type { RestartEvidence } from '@conclave/diagnostics';
import { isDisconnected } from '../session.js';
import { type ClusterSnapshot, restartEvidence } from './cluster-snapshot.js';

const CHECK_MS = 500;

/**
 * Renders again when `snapshot` becomes stale, even if no poll completes. The age is checked on an interval
 * because a single timeout would not account for the time that a computer spends asleep.
 */
export function useEvidence(snapshot: ClusterSnapshot, hasPollFailed: boolean): RestartEvidence {
  const [, setExpired] = useState<ClusterSnapshot | null>(null);
  useEffect(() => {
    const timer = setInterval(() => {
      if (!restartEvidence(snapshot, false, Date.now()).isFresh) setExpired(snapshot);
    }, CHECK_MS);
    return () => clearInterval(timer);
  }, [snapshot]);
  return restartEvidence(snapshot, hasPollFailed || isDisconnected.value, Date.now());
}
