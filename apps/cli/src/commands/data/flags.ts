/** The flags of `ls`, `diff`, `history`, `edit`, `export` and `import`. */
import { PREFIX, SHOW_SECRETS, flagsOf } from '../../shared/flags/flag-table.js';

export const LS = flagsOf([
  ['delimiter', 'TEXT', '/', 'text that ends the name of a folder'],
  ['rev', 'N', { computed: 'latest' }, 'revision to list'],
]);

export const DIFF = [
  ...flagsOf([
    ['rev', 'N', '', 'revision to compare from; repeat the flag for the revision to compare to'],
    PREFIX,
    ['keys-only', '', '', 'print only the keys'],
  ]),
  ...SHOW_SECRETS,
];

export const EXPORT = flagsOf([PREFIX, ['rev', 'N', { computed: 'latest' }, 'revision to export']]);

export const IMPORT = flagsOf([
  ['prefix', 'PREFIX', '', 'import only keys with this prefix'],
  ['dest-prefix', 'PREFIX', '', 'prefix that replaces --prefix in the imported keys'],
  ['only-absent', '', '', 'do not overwrite existing keys'],
  ['delete-others', '', '', 'delete keys under the exported prefix that are not in the file'],
  ['all-keys', '', '', 'allow --delete-others if the prefix is empty, and so covers every key'],
  ['dry-run', '', '', 'print the changes without applying them'],
  ['max-txn-ops', 'N', '128', "the cluster's limit on operations per transaction"],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    data: typeof LS | typeof DIFF | typeof EXPORT | typeof IMPORT;
  }
}
