/** The flags of `doctor`. */
import { ARCHIVE_SOURCE, flagsOf } from '../../shared/flags/flag-table.js';

export const DOCTOR = [
  ...flagsOf([
    ['hash', '', '', 'compare the data hashes of members even if the database exceeds 256 MiB'],
    ['data-dir', 'DIR', '', 'data directory to compare, without modifying it; can be repeated'],
    ['peer-urls', 'URLS', '', 'peer URLs of members that have not opened their client port'],
    ['peer-cacert', 'FILE', { computed: '--cacert' }, 'CA bundle for verifying peer ports'],
    ['peer-cert', 'FILE', { computed: '--cert' }, 'TLS client certificate for peer ports'],
    ['peer-key', 'FILE', { computed: '--key' }, 'private key of --peer-cert'],
  ]),
  ...ARCHIVE_SOURCE,
];

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    doctor: typeof DOCTOR;
  }
}
