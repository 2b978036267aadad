/** Parses the arguments of the quota subcommands. Throws a `UsageError` if they are invalid. */
import { parseBytes } from '@conclave/process';
import { QUOTA_PREFIX_BYTES_MAX, QuotaPriority, type QuotaSetRequest } from '@conclave/wire';
import { argumentBytes } from '../flags/argument-bytes.js';
import type { Flags } from '../flags/parse-flags.js';
import { UsageError } from '../subcommand/errors.js';

const PRIORITIES = new Map<string, QuotaPriority>([
  ['high', QuotaPriority.HIGH],
  ['normal', QuotaPriority.NORMAL],
  ['low', QuotaPriority.LOW],
  ['none', QuotaPriority.INHERIT],
]);

export function readPrefix({ words }: Flags): Uint8Array {
  const [prefix, more] = argumentBytes(words);
  if (prefix === undefined || more !== undefined) {
    throw new UsageError(`expected one PREFIX argument, got ${words.length}`);
  }
  if (prefix.length === 0) {
    throw new UsageError(
      'PREFIX must not be empty; --quota-backend-bytes limits the whole database',
    );
  }
  if (prefix.length > QUOTA_PREFIX_BYTES_MAX) {
    throw new UsageError(
      `PREFIX must be at most ${QUOTA_PREFIX_BYTES_MAX} bytes, got ${prefix.length}`,
    );
  }
  return prefix;
}

export function readSetRequest(flags: Flags): QuotaSetRequest {
  const prefix = readPrefix(flags);
  const bytes = readLimit(flags, 'bytes');
  const keys = readLimit(flags, 'keys');
  const rate = readLimit(flags, 'writes-per-second');
  const priority = readPriority(flags);
  return {
    prefix,
    maxBytes: bytes ?? 0,
    maxKeys: keys ?? 0,
    writesPerSecond: rate ?? 0,
    priority: priority ?? QuotaPriority.INHERIT,
    clearMaxBytes: bytes === 0,
    clearMaxKeys: keys === 0,
    clearWritesPerSecond: rate === 0,
    clearPriority: priority === QuotaPriority.INHERIT,
  };
}

/**
 * Returns null if the flag is omitted, and 0 for `none`. A literal 0 is rejected, because it could
 * mean either no limit or no writes.
 */
function readLimit(flags: Flags, name: 'bytes' | 'keys' | 'writes-per-second'): number | null {
  const text = flags.all(name).at(-1);
  if (text === undefined) return null;
  if (text === 'none') return 0;
  const limit = name === 'bytes' ? parseBytes(text) : /^\d{1,15}$/.test(text) ? Number(text) : null;
  if (limit !== null && limit > 0) return limit;
  const expected = name === 'bytes' ? 'a size such as 4096, 512MiB or 2GiB' : 'a positive integer';
  throw new UsageError(
    `--${name} must be ${expected}, or none to remove the limit, got ${JSON.stringify(text)}`,
  );
}

function readPriority(flags: Flags): QuotaPriority | null {
  const text = flags.all('priority').at(-1);
  if (text === undefined) return null;
  const priority = PRIORITIES.get(text);
  if (priority !== undefined) return priority;
  throw new UsageError(`--priority must be high, normal, low or none, got ${JSON.stringify(text)}`);
}
