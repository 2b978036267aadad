/** The flags of `snapshot`. */
import { NEW_MEMBER, flagsOf } from '../../shared/flags/flag-table.js';

export const RESTORE = [
  ...NEW_MEMBER,
  ...flagsOf([
    [
      'revision-gap',
      'MODE',
      { computed: 'on; off as etcdutl' },
      'skip lost revisions: on, off, finalize',
    ],
    ['wal-dir', 'DIR', '', 'separate directory for the Raft log; must not exist'],
    ['skip-hash-check', '', '', 'restore even if the SHA-256 checksum is missing or wrong'],
    ['initial-memory-map-size', 'N', '', 'ignored; accepted for etcdutl compatibility'],
  ]),
];

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    snapshot: typeof RESTORE;
  }
}
