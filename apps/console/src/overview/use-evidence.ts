import { useEffect, useState } from 'preact/hooks';
import type { RestartEvidence } from '@conclave/diagnostics';
import { isCutOff } from '../session.js';
import { type Sight, evidenceOf } from './sight.js';

const CHECK_MS = 500;

/**
 * Renders again when `sight` becomes stale, even if no poll completes. The age is checked on an interval
 * because a single timeout would not account for the time that a computer spends asleep.
 */
export function useEvidence(sight: Sight, hasPollFailed: boolean): RestartEvidence {
  const [, setExpired] = useState<Sight | null>(null);
  useEffect(() => {
    const timer = setInterval(() => {
      if (!evidenceOf(sight, false, Date.now()).isFresh) setExpired(sight);
    }, CHECK_MS);
    return () => clearInterval(timer);
  }, [sight]);
  return evidenceOf(sight, hasPollFailed || isCutOff.value, Date.now());
}
