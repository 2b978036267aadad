/** Parses the value of `--to-time`. */
import { parseWaitMs } from '@conclave/process';
import { UsageError } from '../subcommand/errors.js';

/** The time zone is required, because the client and the members may use different ones. */
const RFC_3339 = /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/i;

/**
 * Returns Unix milliseconds. `text` is an RFC 3339 time, or a duration before `nowMs`. Throws a
 * `UsageError` if it is invalid or in the future.
 */
export function parseTime(text: string, nowMs: number): number {
  const agoMs = parseWaitMs(text);
  const timeMs = agoMs === null ? parseTimestamp(text) : Math.floor(nowMs - agoMs);
  if (timeMs === null || timeMs < 0) {
    throw new UsageError(
      '--to-time must be a time with a zone, such as 2026-03-01T09:30:00Z, ' +
        `or a duration before now, such as 10m; got ${text}`,
    );
  }
  if (timeMs <= nowMs) return timeMs;
  const now = new Date(nowMs).toISOString();
  throw new UsageError(`--to-time ${text} is in the future; the current time is ${now}`);
}

function parseTimestamp(text: string): number | null {
  const date = RFC_3339.exec(text)?.[1];
  const timeMs = Date.parse(text.toUpperCase().replace(' ', 'T'));
  if (date === undefined || Number.isNaN(timeMs)) return null;
  // Date.parse accepts February 30 as a day in March.
  return new Date(date).toISOString().startsWith(date) ? timeMs : null;
}
