/** The rows of `certs` in the command table. */
import { type Command, loaderFor, localCommands } from '../../shared/command.js';
import { CERTS, CERTS_INSTALL, CERTS_REVOKE, CERTS_ROTATE_CA } from './flags.js';

const certs: Command['load'] = async () => (await import('./certs-command.js')).certsCommand;

const certsFiles = loaderFor(() => import('./certs-install.js'));

export const CERTS_COMMANDS = localCommands('files', {
  'certs init DIR --hosts LIST [--users LIST]': {
    summary: 'Creates a CA and certificates for members, gateways and users',
    flags: CERTS,
    about:
      'Prints the flags that configure each program to use the files. The CA is valid for 10 years.',
    examples: ['certs init certs --hosts a.example.org,10.0.0.1 --users root,alice'],
    words: ['dir', 'none'],
    load: certs,
  },
  'certs install DIR [NAME...]': {
    summary: 'Installs certificates on this host, for systemd and for conclavectl',
    flags: CERTS_INSTALL,
    about: `NAME is member, gateway, discovery or user-USER. Copies its certificate and key, ca.crt and any
revocation list from DIR, and writes the TLS settings to NAME.env. The systemd units read that file
from /etc/conclave, and a shell can source a user's. Without NAME, it updates all installed ones.
It changes nothing if DIR/ca.crt or the installed ca.crt does not verify a certificate, or if an
unexpired CA or a revocation would be lost. It reports the certificates that it does not replace.`,
    examples: ['certs install pki member user-root', 'certs install pki'],
    words: ['dir', ['member', 'gateway', 'discovery', 'user-root']],
    load: certsFiles('certsInstall'),
  },
  'certs export DIR USER': {
    summary: "Exports a user's certificate for a browser",
    about: `Writes DIR/user-USER.p12 in the PKCS #12 format, and prints its random password. A browser needs
it to open the console of a member or gateway that requires client certificates.`,
    examples: ['certs export pki root'],
    words: ['dir', 'none'],
    load: certsFiles('certsExport'),
  },
  'certs renew DIR [--hosts LIST] [--users LIST]': {
    summary: 'Reissues all certificates with the existing CA',
    flags: CERTS,
    about:
      '--hosts replaces the list of hosts, and --users adds users. Members and gateways load the new files without a restart.',
    words: ['dir', 'none'],
    load: certs,
  },
  'certs rotate-ca DIR --stage STAGE': {
    summary: 'Replaces the CA without downtime, in three stages',
    flags: CERTS_ROTATE_CA,
    about: `Run the stages in this order, and deploy DIR to every server and client after each:
  trust   creates a new CA and adds it to ca.crt
  issue   reissues all certificates with the new CA, and keeps the previous keys in DIR/old-ca
  retire  removes the old CA from ca.crt
A stage can be repeated, also after an interruption. A stage that is out of order changes nothing.`,
    examples: ['certs rotate-ca pki --stage trust'],
    words: ['dir', 'none'],
    load: async () => (await import('./ca-rotation.js')).certsRotateCa,
  },
  'certs revoke DIR [USER...]': {
    summary: 'Revokes the client certificates of users',
    flags: CERTS_REVOKE,
    connects: true,
    about: `Revokes every certificate that each user has been issued so far, and those in
DIR/revoked.crl. USER can also be the path of a certificate file. The command fails unless the
cluster commits the revocation, which cannot be undone. Select the cluster with a connection flag,
or with variables that name a client certificate from the CA in DIR. It uses root's certificate in
DIR by default. It also adds the certificates that DIR records to DIR/revoked.crl.`,
    examples: ['certs revoke pki ann --endpoints https://10.0.0.1:2379'],
    words: ['dir', 'file'],
    load: async () => (await import('./certs-revoke.js')).certsRevoke,
  },
});
