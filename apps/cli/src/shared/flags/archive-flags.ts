/** The flags that select an archive and a point in it. */
import { parseStoreUrl } from '@conclave/backup/store';
import type { ArchiveSource, RestoreTarget } from '@conclave/backup/restore';
import { parseTimestamp, parseWaitMs } from '@conclave/process';
import { UsageError, failureText } from '../subcommand/errors.js';
import type { Flags } from './parse-flags.js';

export function readArchiveSource(
  flags: Flags,
  branch?: string,
  url = flags.text('from'),
): ArchiveSource {
  if (url === '') throw new UsageError('--from URL is required');
  try {
    parseStoreUrl(url);
  } catch (error) {
    throw new UsageError(`--from: ${failureText(error)}`);
  }
  const timeline = flags.given('timeline');
  if (branch !== undefined && branch !== '1' && branch !== '2') {
    throw new UsageError(`--branch must be 1 or 2, got "${branch}"`);
  }
  return {
    url,
    keyFile: flags.text('backup-key-file') || null,
    ...(timeline !== undefined && { timeline: parseTimeline(timeline) }),
    ...(branch !== undefined && { branch: Number(branch) }),
  };
}

function parseTimeline(text: string): number | string {
  return /^[\da-f]{16}$/.test(text) ? text : positiveInteger('timeline', text);
}

export function readRestoreTarget(flags: Flags): RestoreTarget {
  const revision = flags.given('to-revision');
  const time = flags.given('to-time');
  if (revision !== undefined && time !== undefined) {
    throw new UsageError('--to-revision and --to-time cannot be used together');
  }
  if (time !== undefined) return { type: 'time', timeMs: parseTime(time, Date.now()) };
  if (revision === undefined) return { type: 'latest' };
  return { type: 'revision', revision: positiveInteger('to-revision', revision) };
}

/** Like `readRestoreTarget`, for a command that also has `--before-entry`. */
export function readReplayTarget(flags: Flags): RestoreTarget {
  const target = readRestoreTarget(flags);
  const index = flags.given('before-entry');
  if (index === undefined) return target;
  if (target.type !== 'latest') {
    throw new UsageError('--before-entry cannot be used with --to-revision or --to-time');
  }
  return { type: 'latest', beforeIndex: positiveInteger('before-entry', index) };
}

function positiveInteger(flag: string, text: string): number {
  if (/^\d{1,15}$/.test(text) && Number(text) > 0) return Number(text);
  throw new UsageError(`--${flag} must be a positive integer, got "${text}"`);
}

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
