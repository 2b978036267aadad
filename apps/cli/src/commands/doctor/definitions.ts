/** The flags and help of `doctor`. */
import { clusterCommands } from '../../shared/command.js';
import { flagsOf, ARCHIVE_SOURCE } from '../../shared/flags/flag-table.js';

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

export const DOCTOR_COMMANDS = clusterCommands('insight', {
  doctor: {
    summary: 'Diagnoses cluster problems and recommends fixes',
    flags: DOCTOR,
    about: `Checks the given endpoints and every member in the member list, without changing any
data. Each finding describes the problem, its impact and the recommended action.

If the cluster has no quorum or its history has forked, compares the running members, each
--data-dir and the continuous backup at --from. It shows the newest copy, what each choice would
lose, and the commands to run.

It finishes within 15 seconds, plus the time that --hash and --data-dir take. A --command-timeout
above 5s extends that limit in proportion.

Exit codes follow the Nagios convention: 0 healthy, 1 warning, 2 critical, 3 the check could not
run.`,
    examples: [
      'doctor --endpoints 10.0.0.1:2379',
      'doctor -w json',
      'doctor --data-dir /var/lib/conclave --from s3://backups/production',
    ],
    load: async () => (await import('./doctor.js')).doctorCommand,
  },
});
