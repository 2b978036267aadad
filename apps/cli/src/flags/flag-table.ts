/**
 * The flags of every `conclavectl` subcommand. Parsing, defaults, help, completion and the man page
 * all come from these tables. Every start loads this file, so it must import only types.
 */
import type { Flag } from '@conclave/process';

export interface CliFlag extends Flag {
  /** The placeholder for the value in help texts, or '' for a boolean flag. */
  readonly value: string;
  /** The one-letter shorthand. */
  readonly short?: string;
}

/** The placeholder determines the type of a flag. All other placeholders mean a string. */
const TYPES = { '': 'bool', N: 'int', TTL: 'int', DURATION: 'duration' } as const;

type Row = readonly [
  name: string,
  value: string,
  /** `computed` describes a default that the subcommand works out itself. */
  fallback: string | { readonly computed: string },
  help: string,
  short?: string,
];

type RowFlag<R extends Row> = R extends unknown
  ? CliFlag & Flag<R[0], R[1] extends keyof typeof TYPES ? (typeof TYPES)[R[1]] : 'string'>
  : never;

function flagsOf<const R extends Row>(rows: readonly R[]): readonly RowFlag<R>[] {
  return rows.map(([name, value, fallback, help, short]) => {
    const flag: CliFlag = {
      name,
      value,
      help,
      type: TYPES[value as keyof typeof TYPES] ?? 'string',
      ...(typeof fallback === 'string'
        ? { fallback }
        : { fallback: fallback.computed, computesDefault: true }),
      ...(short === undefined ? {} : { short }),
    };
    return flag as RowFlag<R>;
  });
}

/**
 * Flags of every subcommand that connects to a cluster. Each can also be set with
 * `CONCLAVECTL_<FLAG>` or `ETCDCTL_<FLAG>`.
 */
export const CONNECTION = flagsOf([
  ['endpoints', 'LIST', '127.0.0.1:2379', 'comma-separated list of endpoints'],
  ['command-timeout', 'DURATION', '5s', 'timeout for each request'],
  ['dial-timeout', 'DURATION', '2s', 'timeout for establishing a connection'],
  ['cacert', 'FILE', '', 'CA bundle for verifying server certificates'],
  ['cert', 'FILE', '', 'TLS client certificate'],
  ['key', 'FILE', '', 'private key of the client certificate'],
  ['insecure-skip-tls-verify', '', '', 'skip server certificate verification (insecure)'],
  ['insecure-transport', '', 'true', 'if false, use TLS for endpoints that have no scheme'],
  ['user', 'NAME[:PASSWORD]', '', 'user to authenticate as; prompts for the password if omitted'],
  ['password', 'PASSWORD', '', 'password; if set, --user must be only the user name'],
  ['auth-jwt-token', 'TOKEN', '', 'JWT to authenticate with, instead of --user'],
  ['discovery-srv', 'DOMAIN', '', 'domain whose DNS SRV records list the endpoints', 'd'],
  ['discovery-srv-name', 'NAME', '', 'suffix of the SRV service name, as in etcd-client-NAME'],
  ['insecure-discovery', '', 'true', 'if false, ignore discovered endpoints without TLS'],
  ['max-recv-bytes', 'N', '0', 'maximum response size in bytes; 0 means 2 GiB'],
  ['write-out', 'FORMAT', 'simple', 'output format: simple, json, fields, protobuf or table', 'w'],
  ['hex', '', '', 'print keys and values in hexadecimal'],
  ['max-request-bytes', 'N', '0', 'ignored; accepted for etcdctl compatibility'],
  ['keepalive-time', 'DURATION', '2s', 'ignored; accepted for etcdctl compatibility'],
  ['keepalive-timeout', 'DURATION', '6s', 'ignored; accepted for etcdctl compatibility'],
  ['debug', '', '', 'ignored; accepted for etcdctl compatibility'],
]);

export const MEMBER = flagsOf([
  ['peer-urls', 'URLS', '', 'comma-separated peer URLs of the member'],
  ['name', 'NAME', '', 'name of the new member; defaults to the name of the old one'],
  ['learner', '', '', 'add the member as a learner and do not promote it'],
  ['wait-timeout', 'DURATION', '10m', 'how long to wait for the new member to catch up'],
  ['force', '', '', 'proceed if the old member is running or missing, or another learner exists'],
  [
    'ignore-missing',
    '',
    '',
    'skip members that are not in the cluster, and retry transient errors',
  ],
  ['consistency', 'l|s', 'l', 'linearizable (l) or serializable (s) read'],
]);

/** For subcommands that query each endpoint separately. */
export const ENDPOINTS = flagsOf([
  ['cluster', '', '', 'use all endpoints from the cluster member list'],
]);

export const FILE_HASH = flagsOf([
  ['rev', 'N', '0', 'highest revision to hash; 0 means the latest'],
]);

export const HASHKV = [...ENDPOINTS, ...FILE_HASH];

export const DEFRAG = [
  ...ENDPOINTS,
  ...flagsOf([['data-dir', 'DIR', '', 'data directory of a stopped etcd member']]),
];

/** For `etcdutl migrate`. */
export const MIGRATE_STORAGE = flagsOf([
  ['data-dir', 'DIR', '', 'data directory of a stopped etcd member'],
  ['target-version', 'X.Y', '', 'etcd version to migrate the storage to; 3.5 or later'],
  ['force', '', '', 'downgrade the storage even if the WAL has newer entries'],
]);

/** For subcommands that inspect a file. */
export const WRITE_OUT = flagsOf([
  ['write-out', 'FORMAT', 'simple', 'output format: simple, json, fields or table', 'w'],
]);

export const COMPACTION = flagsOf([
  ['physical', '', '', 'wait until the old revisions are removed from storage'],
]);

export const QUOTA_SET = flagsOf([
  ['bytes', 'SIZE', '', 'limit on the total size of keys and values, such as 512MiB, or none'],
  ['keys', 'N', '', 'limit on the number of keys, or none'],
  ['writes-per-second', 'N', '', 'limit on the rate of requests that put keys, or none'],
  ['priority', 'high|normal|low|none', '', 'priority under overload and when space is low'],
]);

export const QUOTA_LIST = MEMBER.filter(({ name }) => name === 'consistency');

export const USER = flagsOf([
  ['new-user-password', 'PASSWORD', '', 'password of the new user'],
  ['no-password', '', '', 'create a user who authenticates only by certificate'],
  ['interactive', '', 'true', 'prompt for the password; if false, read it from standard input'],
  ['detail', '', '', 'also show the permissions of each role'],
]);

export const ROLE = flagsOf([
  ['prefix', '', '', 'apply to all keys with the prefix KEY'],
  ['from-key', '', '', 'apply to all keys greater than or equal to KEY'],
]);

const PREFIX = ['prefix', '', '', 'select all keys with the prefix KEY'] as const;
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

export const SHOW_SECRETS = flagsOf([
  ['show-secrets', '', '', 'show the values of Kubernetes Secrets in YAML output'],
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
  ['range', '', '', 'delete the range [KEY, END) without the warning and delay'],
  ['prev-kv', '', '', 'also print the previous key-value pair'],
]);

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

export const LEASE_TTL = flagsOf([['keys', '', '', 'also list the keys attached to the lease']]);

export const LEASE_KEEP_ALIVE = flagsOf([['once', '', '', 'renew the lease once and exit']]);

export const LOCK = flagsOf([
  ['ttl', 'TTL', '10', 'seconds, or a duration, after which an unrenewed lock is released'],
]);

export const REGISTER = flagsOf([
  ['http', 'URL', '', 'keep the key only while a GET of this URL returns a 2xx status'],
  ['tcp', 'HOST:PORT', '', 'keep the key only while this address accepts connections'],
  ['interval', 'DURATION', '2s', 'time between health checks'],
  ['check-timeout', 'DURATION', '2s', 'time after which a health check fails'],
  ['ttl', 'TTL', '15', 'seconds, or a duration, after which an unrenewed key is deleted'],
]);

export const ELECT = flagsOf([
  ['listen', '', '', 'observe the election instead of campaigning', 'l'],
]);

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

const checkFlags = (prefix: string) =>
  flagsOf([
    ['load', 'SIZE', 's', 'workload size: s, m, l or xl'],
    ['prefix', 'PREFIX', prefix, 'prefix for the test keys; must be unused'],
    ['auto-compact', '', '', 'compact the history after the check'],
    ['auto-defrag', '', '', 'defragment the endpoints after the check'],
  ]);

export const CHECK_PERF = checkFlags('/etcdctl-check-perf/');
export const CHECK_DATASCALE = checkFlags('/etcdctl-check-datascale/');

/** For subcommands that create the data directory of a member of a new cluster. */
const NEW_MEMBER = flagsOf([
  ['data-dir', 'DIR', { computed: 'NAME.etcd' }, 'directory to create; must be empty if it exists'],
  ['name', 'NAME', 'default', 'name of this member'],
  [
    'initial-cluster',
    'LIST',
    { computed: 'NAME=http://localhost:2380' },
    'all members, as name=URL pairs',
  ],
  ['initial-cluster-token', 'TOKEN', 'etcd-cluster', 'token used to derive cluster and member IDs'],
  ['initial-advertise-peer-urls', 'URLS', 'http://localhost:2380', 'peer URLs of this member'],
  ['bump-revision', 'N', '0', 'increase the revision by N; requires --mark-compacted'],
  ['mark-compacted', '', '', 'mark earlier revisions compacted; requires --bump-revision'],
]);

export const RESTORE = [
  ...NEW_MEMBER,
  ...flagsOf([
    [
      'revision-gap',
      'MODE',
      { computed: 'on; off for a file' },
      'skip lost revisions: on, off, finalize',
    ],
    ['wal-dir', 'DIR', '', 'separate directory for the Raft log; must not exist'],
    ['skip-hash-check', '', '', 'restore even if the SHA-256 checksum is missing or wrong'],
    ['initial-memory-map-size', 'N', '', 'ignored; accepted for etcdutl compatibility'],
  ]),
];

/** For subcommands that read a continuous backup. */
export const ARCHIVE_SOURCE = flagsOf([
  ['from', 'URL', '', 'location of the backup: s3://BUCKET/PREFIX or file:///PATH'],
  ['backup-key-file', 'FILE', '', 'key that the backup is encrypted with'],
  ['timeline', 'N', '', 'use only the timeline with this number or ID'],
]);

export const RESTORE_TARGET = flagsOf([
  ['to-revision', 'N', '', 'revision to return to'],
  [
    'to-time',
    'TIME',
    '',
    'time to return to, in RFC 3339 format or as a duration ago, such as 10m',
  ],
]);

export const BACKUP_LIST = [
  ...ARCHIVE_SOURCE,
  ...flagsOf([['write-out', 'FORMAT', 'simple', 'output format: simple or json', 'w']]),
];

export const BACKUP_CHECK = [
  ...BACKUP_LIST,
  ...flagsOf([['read-only', '', '', 'check only what a restore needs, and write nothing']]),
];

export const BACKUP_REKEY = BACKUP_LIST.filter(({ name }) => name !== 'timeline');

export const BACKUP_VERIFY = [
  ...BACKUP_LIST,
  ...flagsOf([['latest', '', '', 'verify only the newest full backup and the changes after it']]),
];

export const BACKUP_EXPIRE = [
  ...BACKUP_LIST,
  ...flagsOf([
    ['yes', '', '', 'delete the timeline instead of only printing it', 'y'],
    ['force', '', '', 'delete the timeline even if it holds the latest point'],
  ]),
];

export const BACKUP_RESTORE = [
  ...BACKUP_LIST,
  ...RESTORE_TARGET,
  ...flagsOf([
    ['branch', 'N', '', 'branch to restore, if two clusters uploaded to one timeline'],
    ['before-entry', 'INDEX', '', 'stop before a log entry that cannot be applied'],
    ['snapshot', 'FILE', '', 'write an etcd snapshot instead of a data directory'],
  ]),
  ...NEW_MEMBER,
  ...RESTORE.filter(({ name }) => name === 'wal-dir' || name === 'revision-gap'),
];

export const MIGRATE_FILES = [
  ...flagsOf([
    ['from-data-dir', 'DIR', '', 'data directory of a stopped etcd member'],
    ['wal-dir', 'DIR', '', 'WAL directory of the etcd member, if it has a separate one'],
    ['etcd-version', 'X.Y.Z', '', 'etcd version that wrote the directory, if WAL replay needs it'],
  ]),
  ...NEW_MEMBER,
];

export const LOG_DUMP = flagsOf([
  ['data-dir', 'DIR', '', 'data directory of the member'],
  ['from', 'N', { computed: 'oldest entry' }, 'first index to print'],
  ['to', 'N', { computed: 'latest entry' }, 'last index to print, inclusive'],
  ['decode', '', '', 'print the request type and ID instead of base64'],
  ['all', '', '', 'include entries that a later leader overwrote'],
]);

export const MIGRATE_LIVE = flagsOf([
  ['from', 'LIST', '', 'comma-separated endpoints of the source cluster'],
  ['to', 'LIST', '', 'comma-separated endpoints of the target cluster'],
  ['stop-writes', '', '', 'with migrate switch, raise NOSPACE on the source to stop puts'],
  ['skip-v2-keys', '', '', 'with migrate switch, do not copy the v2 keys of the source'],
  ['source-lost', '', '', 'with migrate switch, enable writes without contacting the source'],
  ['start-over', '', '', 'discard the data of an earlier migration and copy again'],
  ['temp-dir', 'DIR', { computed: '$TMPDIR' }, 'directory for a temporary snapshot of the source'],
]);

export const CERTS = flagsOf([
  ['hosts', 'LIST', '', 'comma-separated hostnames and IP addresses of members and gateways'],
  ['users', 'LIST', 'root', 'comma-separated users to issue client certificates for'],
  ['days', 'N', '365', 'validity of certificates and revocation lists, in days'],
]);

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

export const DIFF = [
  ...flagsOf([
    ['rev', 'N', '', 'revision to compare from; repeat the flag for the revision to compare to'],
    PREFIX,
    ['keys-only', '', '', 'print only the keys'],
  ]),
  ...SHOW_SECRETS,
];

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

export const TOP = flagsOf([['interval', 'DURATION', '2s', 'refresh interval']]);

export const EXPORT = flagsOf([PREFIX, ['rev', 'N', { computed: 'latest' }, 'revision to export']]);

export const IMPORT = flagsOf([
  ['prefix', 'PREFIX', '', 'import only keys with this prefix'],
  ['dest-prefix', 'PREFIX', '', 'prefix that replaces --prefix in the imported keys'],
  ['only-absent', '', '', 'do not overwrite existing keys'],
  ['delete-others', '', '', 'delete keys under the exported prefix that are not in the file'],
  ['dry-run', '', '', 'print the changes without applying them'],
  ['max-txn-ops', 'N', '128', "the cluster's limit on operations per transaction"],
]);

export const ROLLBACK = [
  ...RESTORE_TARGET,
  ...flagsOf([
    ['all-keys', '', '', 'roll back every key, instead of a PREFIX'],
    ['keep-new', '', '', 'do not delete keys that were created after the point'],
    [
      'delete-leased',
      'IDS',
      '',
      'also delete later keys that are attached to these leases, or to all',
    ],
    ['restore-expired', '', '', 'restore keys whose lease has expired, without a lease'],
    ['yes', '', '', 'do not ask for confirmation', 'y'],
    ['keys-only', '', '', 'print only the keys'],
  ]),
  ...IMPORT.filter(({ name }) => name === 'dry-run' || name === 'max-txn-ops'),
  ...SHOW_SECRETS,
  ...ARCHIVE_SOURCE,
  ...flagsOf([
    ['allow-other-history', '', '', 'accept the backup of a different cluster or timeline'],
  ]),
];

type Exports = typeof import('./flag-table.js');

/** The union of all flags above. It gives the parsed command line its typed names. */
export type KnownFlag = Extract<Exports[keyof Exports], readonly CliFlag[]>[number];

export type ConnectionFlagName = (typeof CONNECTION)[number]['name'];

export const CONNECTION_SWITCHES: readonly string[] = CONNECTION.filter(
  ({ type }) => type === 'bool',
).map(({ name }) => name);

/** Formats flags for the help text, one per line. */
export function linesOf(flags: readonly CliFlag[]): string {
  const heads = flags.map(({ name, value, short }) => {
    return `${short === undefined ? '' : `-${short}, `}--${name}${value === '' ? '' : ` ${value}`}`;
  });
  const width = Math.max(...heads.map((head) => head.length));
  return flags
    .map(({ fallback, help }, at) => {
      const otherwise = fallback === '' ? '' : ` (default ${fallback})`;
      return `  ${(heads[at] as string).padEnd(width)}  ${help}${otherwise}`;
    })
    .join('\n');
}
