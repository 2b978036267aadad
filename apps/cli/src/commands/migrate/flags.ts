/** The flags of `migrate`. */
import { NEW_MEMBER, flagsOf } from '../../shared/flags/flag-table.js';

export const MIGRATE_FILES = [
  ...flagsOf([
    ['from-data-dir', 'DIR', '', 'data directory of a stopped etcd member'],
    ['wal-dir', 'DIR', '', 'WAL directory of the etcd member, if it has a separate one'],
    ['etcd-version', 'X.Y.Z', '', 'etcd version that wrote the directory, if WAL replay needs it'],
  ]),
  ...NEW_MEMBER,
];

export const MIGRATE_LIVE = flagsOf([
  ['from', 'LIST', '', 'comma-separated endpoints of the source cluster'],
  ['to', 'LIST', '', 'comma-separated endpoints of the target cluster'],
  ['stop-writes', '', '', 'with migrate switch, raise alarms that stop writes to the source'],
  ['keep-source-writable', '', '', 'with migrate switch, leave the source writable'],
  ['skip-v2-keys', '', '', 'with migrate switch, do not copy the v2 keys of the source'],
  ['source-lost', '', '', 'with migrate switch, enable writes without contacting the source'],
  ['start-over', '', '', 'discard the data of an earlier migration and copy again'],
  ['temp-dir', 'DIR', { computed: '$TMPDIR' }, 'directory for a temporary snapshot of the source'],
]);

/** The flags of `MIGRATE_LIVE` that only `migrate switch` accepts. */
export const SWITCH_FLAGS = [
  'stop-writes',
  'keep-source-writable',
  'skip-v2-keys',
  'source-lost',
] as const;

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    migrate: typeof MIGRATE_FILES | typeof MIGRATE_LIVE;
  }
}
