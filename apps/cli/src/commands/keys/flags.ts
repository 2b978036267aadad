/** The flags of `get`, `put`, `del`, `txn` and `watch`. */
import { PREFIX, SHOW_SECRETS, flagsOf } from '../../shared/flags/flag-table.js';

const GLOB = 'treat KEY as a glob pattern';

export const GET = flagsOf([
  PREFIX,
  ['from-key', '', '', 'select all keys greater than or equal to KEY'],
  ['glob', '', '', GLOB],
  ['rev', 'N', '0', 'revision to read; 0 means the latest'],
  ['limit', 'N', '0', 'maximum number of keys; 0 means no limit'],
  ['order', 'ORDER', '', 'sort order: ASCEND or DESCEND'],
  ['sort-by', 'FIELD', 'KEY', 'sort by CREATE, KEY, MODIFY, VALUE or VERSION'],
  ['keys-only', '', '', 'print only the keys'],
  ['count-only', '', '', 'print only the number of keys; requires --write-out fields'],
  ['print-value-only', '', '', 'print only the values; requires --write-out simple'],
  ['min-mod-rev', 'N', '0', 'minimum modification revision'],
  ['max-mod-rev', 'N', '0', 'maximum modification revision; 0 means no limit'],
  ['min-create-rev', 'N', '0', 'minimum creation revision'],
  ['max-create-rev', 'N', '0', 'maximum creation revision; 0 means no limit'],
  ['stream', '', '', 'stream the response to save server memory (Conclave, or etcd 3.7 and later)'],
  ['consistency', 'l|s', 'l', 'linearizable (l) or serializable (s) read'],
]);

/** The flags of the `get` subcommand. A `get` in a transaction has only `GET`. */
export const GET_COMMAND = [
  ...GET,
  ...flagsOf([['decode', '', '', 'print Kubernetes objects as YAML; requires --write-out simple']]),
  ...SHOW_SECRETS,
];

export const PUT = flagsOf([
  ['lease', 'ID', '0', 'lease ID, in hexadecimal, to attach the key to'],
  ['prev-kv', '', '', 'also print the previous key-value pair'],
  ['ignore-value', '', '', 'keep the current value of the key'],
  ['ignore-lease', '', '', 'keep the current lease of the key'],
]);

export const DEL = flagsOf([
  PREFIX,
  ['from-key', '', '', 'select all keys greater than or equal to KEY'],
  ['range', '', '', 'delete the range [KEY, END)'],
  ['all-keys', '', '', 'delete every key, instead of KEY'],
  ['prev-kv', '', '', 'also print the previous key-value pair'],
]);

/** The flags of the `del` subcommand. A `del` in a transaction has only `DEL`. */
export const DEL_COMMAND = [
  ...DEL,
  ...flagsOf([
    [
      'batch-and-compact',
      '',
      '',
      'delete in batches, and permanently delete the history of all keys',
    ],
  ]),
];

export const TXN = flagsOf([
  ['interactive', '', '', 'prompt for each section of the transaction', 'i'],
]);

export const WATCH = flagsOf([
  ['interactive', '', '', 'read watch and progress commands from standard input', 'i'],
  PREFIX,
  ['glob', '', { computed: 'true if KEY contains *' }, GLOB],
  ['rev', 'N', '0', 'revision to start from; 0 means new events only'],
  ['prev-kv', '', '', 'also print the previous key-value pair'],
  ['progress-notify', '', '', 'receive periodic progress notifications when there are no events'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    keys:
      | typeof GET
      | typeof GET_COMMAND
      | typeof PUT
      | typeof DEL_COMMAND
      | typeof TXN
      | typeof WATCH;
  }
}
