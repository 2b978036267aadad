/** The flags that select an archive and a point in it. */
import { parseStoreUrl } from '@conclave/backup/store';
import type { ArchiveSource, RestoreTarget } from '@conclave/migration/archive';
import type { Flags } from '../flags/parse-flags.js';
import { parseTime } from '../flags/parse-time.js';
import { UsageError, failureText } from '../subcommand/errors.js';

export function readArchiveSource(flags: Flags): ArchiveSource {
  const url = flags.text('from');
  if (url === '') throw new UsageError('--from URL is required');
  try {
    parseStoreUrl(url);
  } catch (error) {
    throw new UsageError(`--from: ${failureText(error)}`);
  }
  const timeline = flags.given('timeline');
  return {
    url,
    keyFile: flags.text('backup-key-file') || null,
    ...(timeline !== undefined && { timeline: positiveInteger('timeline', timeline) }),
  };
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
