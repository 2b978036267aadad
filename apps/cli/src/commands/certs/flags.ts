/** The flags of `certs`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const CERTS = flagsOf([
  ['hosts', 'LIST', '', 'comma-separated hostnames and IP addresses of members and gateways'],
  ['users', 'LIST', 'root', 'comma-separated users to issue client certificates for'],
  ['days', 'N', '365', 'validity of certificates and revocation lists, in days'],
]);

export const CERTS_REVOKE = [
  ...CERTS.filter(({ name }) => name === 'days'),
  ...flagsOf([
    ['force', '', '', 'disconnect the gateways and other hosts that still use the certificate'],
    ['list-only', '', '', 'only write DIR/revoked.crl, which has no effect until servers load it'],
  ]),
];

export const CERTS_ROTATE_CA = [
  ...flagsOf([['stage', 'STAGE', '', 'stage to run: trust, issue or retire']]),
  ...CERTS.filter(({ name }) => name === 'days'),
];

export const CERTS_INSTALL = flagsOf([
  ['dest', 'DIR', '/etc/conclave', 'directory to install the files in'],
  [
    'owner',
    'USER',
    'conclave',
    "name or ID of the user that runs the server, and owns the server's key",
  ],
  [
    'replace-ca',
    '',
    '',
    'allow removing an installed CA, and installing certificates that no installed CA has signed',
  ],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    certs: typeof CERTS | typeof CERTS_REVOKE | typeof CERTS_ROTATE_CA | typeof CERTS_INSTALL;
  }
}
