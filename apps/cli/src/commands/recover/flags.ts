/** The flags of `recover`. */
import { ARCHIVE_SOURCE, RESTORE_TARGET, flagsOf } from '../../shared/flags/flag-table.js';
import { REPLAY } from '../backup/flags.js';

export const RECOVER = flagsOf([
  ['dry-run', '', '', 'print the findings, and prepare nothing'],
  ['accept', 'RISKS', '', 'proceed despite these comma-separated risks, which a refusal names'],
]);

const GAP = flagsOf([
  ['revision-gap', 'MODE', 'on', 'skip the revisions of lost writes: on, off or finalize'],
]);

export const RECOVER_CONTINUE = [
  ...RECOVER,
  ...GAP,
  ...flagsOf([['unsafe-skip-entry', 'ID', '', 'discard a log entry that cannot be applied']]),
];

export const RECOVER_RESTORE = [
  ...RECOVER,
  ...RESTORE_TARGET,
  ...GAP,
  ...ARCHIVE_SOURCE.filter(({ name }) => name !== 'from'),
  ...REPLAY,
  ...flagsOf([
    ['skip-hash-check', '', '', 'restore a file even if its SHA-256 checksum is missing or wrong'],
  ]),
];

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    recover: typeof RECOVER_CONTINUE | typeof RECOVER_RESTORE;
  }
}
