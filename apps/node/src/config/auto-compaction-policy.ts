/** Interprets `--auto-compaction-mode` and `--auto-compaction-retention`. */
import { parseDurationMs } from '@conclave/process';
import { type AutoCompactionPolicy, PERIOD_MS_MAX } from '@conclave/replica';

const HOUR_MS = 3_600_000;

/**
 * A bare number means hours or revisions, depending on the mode. A Go duration is accepted only in
 * periodic mode; in revision mode etcd would read its nanoseconds as revisions. Returns null if
 * auto-compaction is disabled or the flags are invalid.
 */
export function autoCompactionPolicy(
  mode: string,
  retention: string,
  errors: string[],
): AutoCompactionPolicy | null {
  if (mode !== 'periodic' && mode !== 'revision') {
    if (mode === '') errors.push('undefined auto-compaction-mode');
    else errors.push(`unknown auto-compaction-mode ${JSON.stringify(mode)}`);
    return null;
  }
  const isNumber = /^\d+$/.test(retention);
  const amount = isNumber ? Number(retention) : parseDurationMs(retention);
  if (amount === null || (mode === 'revision' && !isNumber)) {
    const what =
      mode === 'revision' ? 'a number of revisions' : 'a number of hours or a duration such as 30m';
    errors.push(`--auto-compaction-retention must be ${what}, got ${JSON.stringify(retention)}`);
    return null;
  }
  if (mode === 'revision') {
    return amount > 0 ? { mode, keep: Math.min(amount, Number.MAX_SAFE_INTEGER) } : null;
  }
  const periodMs = isNumber ? amount * HOUR_MS : amount;
  if (periodMs > PERIOD_MS_MAX) {
    errors.push(`--auto-compaction-retention ${retention} is too long`);
    return null;
  }
  return periodMs > 0 ? { mode, periodMs } : null;
}
