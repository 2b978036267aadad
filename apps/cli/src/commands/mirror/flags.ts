/** The flags of `make-mirror`. */
import { flagsOf } from '../../shared/flags/flag-table.js';

export const MIRROR = flagsOf([
  ['prefix', 'PREFIX', '', 'mirror only keys with this prefix'],
  [
    'dest-prefix',
    'PREFIX',
    { computed: 'same as --prefix' },
    'prefix that replaces --prefix at the destination',
  ],
  ['no-dest-prefix', '', '', 'remove --prefix from the keys at the destination'],
  ['rev', 'N', '0', 'revision to start from; 0 copies existing keys first'],
  ['max-txn-ops', 'N', '128', 'maximum number of operations per transaction'],
  ['dest-cacert', 'FILE', '', 'CA bundle for verifying the destination'],
  ['dest-cert', 'FILE', '', 'TLS client certificate for the destination'],
  ['dest-key', 'FILE', '', 'private key of --dest-cert'],
  ['dest-insecure-transport', '', 'true', 'if false, use TLS when DESTINATION has no scheme'],
  ['dest-user', 'NAME[:PASSWORD]', '', 'user to authenticate as at the destination'],
  ['dest-password', 'PASSWORD', '', 'password; if set, --dest-user must be only the user name'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    mirror: typeof MIRROR;
  }
}
