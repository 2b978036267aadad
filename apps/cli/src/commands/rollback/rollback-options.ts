/** Parses the arguments of `conclavectl rollback`. */
import { encodeUtf8, prefixRangeEnd } from '@conclave/base';
import type { RollbackRules } from '@conclave/diff-export';
import type { ArchiveSource, RestoreTarget } from '@conclave/backup/restore';
import { readArchiveSource, readRestoreTarget } from '../../shared/flags/archive-flags.js';
import type { Flags } from '../../shared/flags/parse-flags.js';
import { UsageError } from '../../shared/subcommand/errors.js';
import { ALL_KEYS, type KeyRange } from '../../shared/subcommand/key-selection.js';
import { readTxnOps } from '../data/import-store.js';

export type RollbackPoint = Exclude<RestoreTarget, { readonly type: 'latest' }>;

export interface RollbackOptions {
  /** Empty for all keys. */
  readonly prefix: string;
  readonly range: KeyRange;
  readonly point: RollbackPoint;
  readonly archive: ArchiveSource | null;
  /** Accept an archive or timeline to which the cluster does not upload. */
  readonly allowsOtherTimeline: boolean;
  readonly rules: RollbackRules;
  readonly txnOps: number;
}

const BACKUP_FLAGS = ['backup-key-file', 'timeline', 'allow-other-history'] as const;

export function readRollbackOptions(flags: Flags): RollbackOptions {
  const [prefix = '', more] = flags.words;
  if (more !== undefined) throw new UsageError(`unexpected argument: ${more}`);
  // An unset shell variable must not select every key.
  if ((prefix === '') !== flags.bool('all-keys')) {
    throw new UsageError('rollback requires either a PREFIX that is not empty or --all-keys');
  }
  const hasArchive = flags.given('from') !== undefined;
  const unused = BACKUP_FLAGS.find((name) => flags.given(name) !== undefined);
  if (unused !== undefined && !hasArchive) {
    throw new UsageError(`--${unused} requires --from`);
  }
  const key = encodeUtf8(prefix);
  return {
    prefix,
    range: prefix === '' ? ALL_KEYS : { key, rangeEnd: prefixRangeEnd(key) },
    point: readPoint(flags),
    archive: hasArchive ? readArchiveSource(flags) : null,
    allowsOtherTimeline: flags.bool('allow-other-history'),
    rules: {
      keepNew: flags.bool('keep-new'),
      restoreExpired: flags.bool('restore-expired'),
      deleteLeased: readLeases(flags.text('delete-leased')),
    },
    txnOps: readTxnOps(flags, 2),
  };
}

function readLeases(text: string): readonly bigint[] | 'all' {
  if (text === 'all') return text;
  return (text === '' ? [] : text.split(',')).map((id) => {
    if (/^[\da-f]{1,16}$/i.test(id)) return BigInt.asIntN(64, BigInt(`0x${id}`));
    throw new UsageError(`--delete-leased takes "all" or lease IDs in hexadecimal, got "${id}"`);
  });
}

function readPoint(flags: Flags): RollbackPoint {
  const target = readRestoreTarget(flags);
  if (target.type === 'latest')
    throw new UsageError('rollback requires --to-revision or --to-time');
  return target;
}
