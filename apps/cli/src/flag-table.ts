/**
 * Every flag of `conclavectl`, by who takes it: the command lines, their help and the manual read
 * these.
 */
import type { FlagSpec } from '@conclave/process';

export interface CliFlag {
  readonly name: string;
  /** What its value is called; '' for a switch, which has none. */
  readonly value: string;
  /** '' for none. */
  readonly fallback: string;
  readonly help: string;
  /** One letter that stands for it. */
  readonly short?: string;
}

type Row = readonly [name: string, value: string, fallback: string, help: string, short?: string];

function flagsOf(rows: readonly Row[]): readonly CliFlag[] {
  return rows.map(([name, value, fallback, help, short]) => {
    return { name, value, fallback, help, ...(short === undefined ? {} : { short }) };
  });
}

/**
 * Of every command that asks a cluster; each is also read from `CONCLAVECTL_<FLAG>` and
 * `ETCDCTL_<FLAG>`.
 */
export const CONNECTION = flagsOf([
  ['endpoints', 'LIST', '127.0.0.1:2379', 'where to connect, comma separated'],
  ['command-timeout', 'D', '5s', 'for one request'],
  ['dial-timeout', 'D', '2s', 'for one connection'],
  ['cacert', 'FILE', '', 'CA that signs https endpoints'],
  ['cert', 'FILE', '', 'client certificate for https endpoints'],
  ['key', 'FILE', '', 'its key'],
  ['insecure-skip-tls-verify', '', '', 'trust any certificate'],
  ['insecure-transport', '', 'true', 'false: TLS also where an endpoint does not say https'],
  ['user', 'NAME[:PASSWORD]', '', 'who asks; the password is asked for if it is not given'],
  ['password', 'PASSWORD', '', 'of --user, which then is the name alone'],
  ['auth-jwt-token', 'TOKEN', '', 'who asks, as a signed token instead of --user'],
  ['discovery-srv', 'DOMAIN', '', 'take the endpoints from its SRV records', 'd'],
  ['discovery-srv-name', 'NAME', '', 'of those, etcd-client-NAME and etcd-client-ssl-NAME'],
  ['insecure-discovery', '', 'true', 'false: leave out endpoints without TLS'],
  ['max-recv-bytes', 'N', '0', 'the largest answer that is taken; 0: 2 GiB'],
  ['write-out', 'FORMAT', 'simple', 'simple, json, fields, protobuf, or table (of lists)', 'w'],
  ['hex', '', '', 'keys and values as \\x61; ids are always in hex'],
  ['max-request-bytes', 'N', '0', "etcdctl's; changes nothing: members have a limit"],
  ['keepalive-time', 'D', '2s', "etcdctl's; changes nothing: a silent connection is noticed"],
  ['keepalive-timeout', 'D', '6s', "etcdctl's; changes nothing"],
  ['debug', '', '', "etcdctl's; changes nothing"],
]);

export const MEMBER = flagsOf([
  ['peer-urls', 'URLS', '', 'where the other members reach it, comma separated'],
  ['name', 'NAME', '', 'of the new member; by default that of the old one'],
  ['learner', '', '', 'leave it a learner'],
  ['wait-timeout', 'D', '10m', 'how long to wait until the new member has caught up'],
  ['force', '', '', 'also one that answers, or that is no member any more'],
  ['consistency', 'l|s', 'l', 'linearizable, or as the endpoint knows it'],
]);

/** Of verbs that ask each endpoint for itself. */
export const ENDPOINTS = flagsOf([
  ['cluster', '', '', 'ask every endpoint that the members of the cluster announce'],
]);

export const HASHKV = [
  ...ENDPOINTS,
  ...flagsOf([['rev', 'N', '0', 'of what there is up to this revision; 0: the newest']]),
];

export const DEFRAG = [
  ...ENDPOINTS,
  ...flagsOf([['data-dir', 'DIR', '', 'the data directory of an etcd that does not run']]),
];

/** Etcdutl's `migrate`. */
export const MIGRATE_STORAGE = flagsOf([
  ['data-dir', 'DIR', '', 'the data directory of an etcd that does not run'],
  ['target-version', 'X.Y', '', 'release that is to start on it: 3.5 or newer'],
  ['force', '', '', 'also where the log has entries that are newer'],
]);

/** Of commands that print what is in a file. */
export const WRITE_OUT = flagsOf([
  ['write-out', 'FORMAT', 'simple', 'simple, json, fields or table', 'w'],
]);

/** Of a file. */
export const FILE_HASH = flagsOf([
  ['rev', 'N', '0', 'of what there is up to this revision; 0: the newest'],
]);

export const COMPACTION = flagsOf([
  ['physical', '', '', 'wait until the old revisions are removed from the disk'],
]);

export const USER = flagsOf([
  ['new-user-password', 'PASSWORD', '', 'instead of NAME:PASSWORD'],
  ['no-password', '', '', 'for a user who has a certificate'],
  ['interactive', '', 'true', 'ask twice for the password; false: it is one line of the input'],
  ['detail', '', '', 'with what the roles permit'],
]);

export const ROLE = flagsOf([
  ['prefix', '', '', 'of all keys that begin with KEY'],
  ['from-key', '', '', 'of KEY and all keys behind it'],
]);

const GLOB = 'KEY is a pattern, of * ** ? and \\';

export const GET = flagsOf([
  ['prefix', '', '', 'all keys that begin with KEY'],
  ['from-key', '', '', 'KEY and all keys behind it'],
  ['glob', '', '', GLOB],
  ['rev', 'N', '0', 'as of this revision; 0: the newest'],
  ['limit', 'N', '0', 'at most so many; 0: all'],
  ['order', 'ORDER', '', 'ASCEND or DESCEND'],
  ['sort-by', 'WHAT', 'KEY', 'CREATE, KEY, MODIFY, VALUE or VERSION'],
  ['keys-only', '', '', 'without the values'],
  ['count-only', '', '', 'how many there are; --write-out fields only'],
  ['print-value-only', '', '', 'without the keys; --write-out simple only'],
  ['min-mod-rev', 'N', '0', 'only keys last changed at this revision or later'],
  ['max-mod-rev', 'N', '0', 'only keys last changed at this revision or earlier; 0: any'],
  ['min-create-rev', 'N', '0', 'only keys made at this revision or later'],
  ['max-create-rev', 'N', '0', 'only keys made at this revision or earlier; 0: any'],
  ['stream', '', '', 'in pieces, which costs a member less memory; from etcd 3.7 on'],
  ['consistency', 'l|s', 'l', 'linearizable, or as the endpoint knows it'],
]);

export const PUT = flagsOf([
  ['lease', 'ID', '0', 'the key goes when this lease ends; in hex'],
  ['prev-kv', '', '', 'with what was there before'],
  ['ignore-value', '', '', 'the key keeps its value'],
  ['ignore-lease', '', '', 'the key keeps its lease'],
]);

export const DEL = flagsOf([
  ['prefix', '', '', 'all keys that begin with KEY'],
  ['from-key', '', '', 'KEY and all keys behind it'],
  ['range', '', '', 'the two words are a range, and no mistake: without the warning'],
  ['prev-kv', '', '', 'with what was there before'],
]);

export const TXN = flagsOf([['interactive', '', '', 'say which part comes next', 'i']]);

export const WATCH = flagsOf([
  ['interactive', '', '', 'watches are typed, one a line: watch KEY, progress', 'i'],
  ['prefix', '', '', 'all keys that begin with KEY'],
  ['glob', '', 'true if KEY has a *', GLOB],
  ['rev', 'N', '0', 'from this revision on; 0: from now on'],
  ['prev-kv', '', '', 'with what was there before'],
  ['progress-notify', '', '', 'also how far it is while nothing happens'],
]);

export const LEASE_TTL = flagsOf([['keys', '', '', 'with the keys that go with it']]);

export const LEASE_KEEP_ALIVE = flagsOf([['once', '', '', 'renew it once, and no longer']]);

export const LOCK = flagsOf([
  ['ttl', 'N', '10', 'seconds after which it is free if nobody hears from us'],
]);

export const ELECT = flagsOf([['listen', '', '', 'only tell who leads', 'l']]);

export const MIRROR = flagsOf([
  ['prefix', 'PREFIX', '', 'only keys that begin with it'],
  ['dest-prefix', 'PREFIX', 'that of --prefix', 'what stands in its place over there'],
  ['no-dest-prefix', '', '', 'nothing does'],
  ['rev', 'N', '0', 'only changes from this revision on; 0: all there is, too'],
  ['max-txn-ops', 'N', '128', 'keys in one transaction at most'],
  ['dest-cacert', 'FILE', '', 'CA that signs the destination'],
  ['dest-cert', 'FILE', '', 'client certificate for it'],
  ['dest-key', 'FILE', '', 'its key'],
  ['dest-insecure-transport', '', 'true', 'false: TLS also where DESTINATION does not say https'],
  ['dest-user', 'NAME[:PASSWORD]', '', 'who writes there'],
  ['dest-password', 'PASSWORD', '', 'of --dest-user, which then is the name alone'],
]);

/** Of both checks; the prefix differs. */
const checkFlags = (prefix: string): readonly CliFlag[] =>
  flagsOf([
    ['load', 'SIZE', 's', 's, m, l or xl'],
    ['prefix', 'PREFIX', prefix, 'where keys are written; there must be none'],
    ['auto-compact', '', '', 'compact when all is done'],
    ['auto-defrag', '', '', 'defragment when all is done'],
  ]);

export const CHECK_PERF = checkFlags('/etcdctl-check-perf/');
export const CHECK_DATASCALE = checkFlags('/etcdctl-check-datascale/');

/** Of every command that makes a member of a new cluster around a state. */
const NEW_MEMBER = flagsOf([
  ['data-dir', 'DIR', 'NAME.etcd', 'must be empty or not there'],
  ['name', 'NAME', 'default', 'of this member'],
  ['initial-cluster', 'LIST', 'NAME=http://localhost:2380', 'name=url,... of all'],
  ['initial-cluster-token', 'TOKEN', 'etcd-cluster', 'salt for the ids'],
  ['initial-advertise-peer-urls', 'URLS', 'http://localhost:2380', 'of this one'],
  ['bump-revision', 'N', '0', 'go on N revisions higher; with --mark-compacted'],
  ['mark-compacted', '', '', 'all before is compacted; with --bump-revision'],
]);

export const RESTORE = [
  ...NEW_MEMBER,
  ...flagsOf([
    ['wal-dir', 'DIR', '', 'a directory for the log alone; must not be there'],
    ['skip-hash-check', '', '', 'of a file whose SHA-256 is missing or wrong'],
    ['initial-memory-map-size', 'N', '', "etcdutl's; changes nothing"],
  ]),
];

export const MIGRATE_FILES = [
  ...flagsOf([
    ['from-data-dir', 'DIR', '', 'data directory of an etcd that does not run'],
    ['wal-dir', 'DIR', '', "that etcd's, if it was started with one"],
    [
      'etcd-version',
      'X.Y.Z',
      '',
      'etcd release that wrote the directory; needed only if a WAL entry depends on it',
    ],
  ]),
  ...NEW_MEMBER,
];

export const LOG_DUMP = flagsOf([
  ['data-dir', 'DIR', '', "the member's data directory"],
  ['from', 'N', 'the first there is', 'first index printed'],
  ['to', 'N', 'the last there is', 'last index printed, included'],
  ['decode', '', '', "the request's name and header id instead of its bytes"],
  ['all', '', '', 'also entries that a later leader overwrote'],
]);

export const MIGRATE_LIVE = flagsOf([
  ['from', 'LIST', '', 'endpoints of the running source, comma separated'],
  ['to', 'LIST', '', 'endpoints of the cluster that takes its place'],
  ['stop-writes', '', '', 'migrate switch: make --from refuse puts, by its alarm NOSPACE'],
  ['source-lost', '', '', 'migrate switch: there is no --from any more; open --to as it is'],
  ['start-over', '', '', 'fill --to anew, whatever an earlier migration has brought'],
  ['temp-dir', 'DIR', "the system's", 'has room for a snapshot of --from'],
]);

export const CERTS = flagsOf([
  ['hosts', 'LIST', '', 'names and addresses of members and gateways, comma separated'],
  ['users', 'LIST', 'root', 'users of the cluster, each of whom gets a certificate'],
  ['days', 'N', '365', 'how long certificates and lists are valid; the authority: ten years'],
]);

const PREFIX = ['prefix', '', '', 'all keys that begin with KEY'] as const;

export const DIFF = flagsOf([
  [
    'rev',
    'N',
    '',
    'the older revision, and in a second --rev the newer one; by default the newest',
  ],
  PREFIX,
  ['keys-only', '', '', 'without the values'],
]);

export const DOCTOR = flagsOf([
  ['hash', '', '', 'compare the data of all members, also where that means to read gigabytes'],
]);

export const TOP = flagsOf([['interval', 'D', '2s', 'how often members are asked']]);

export const EXPORT = flagsOf([PREFIX, ['rev', 'N', 'the newest', 'as of this revision']]);

export const IMPORT = flagsOf([
  ['prefix', 'PREFIX', '', 'only keys of the file that begin with it'],
  ['dest-prefix', 'PREFIX', '', 'what stands in the place of --prefix in the cluster'],
  ['only-absent', '', '', 'leave keys as they are that exist already'],
  ['delete-others', '', '', 'delete the keys that the file would hold and does not'],
  ['dry-run', '', '', 'change nothing; tell what would be changed'],
  ['max-txn-ops', 'N', '128', "as the cluster's; so many keys are written at once"],
]);

/** What a command line of these flags takes. */
export function specOf(flags: readonly CliFlag[]): FlagSpec {
  const short = flags.flatMap((flag) =>
    flag.short === undefined ? [] : [[flag.short, flag.name]],
  );
  return {
    values: flags.filter((flag) => flag.value !== '').map((flag) => flag.name),
    switches: flags.filter((flag) => flag.value === '').map((flag) => flag.name),
    short: Object.fromEntries(short) as Readonly<Record<string, string>>,
  };
}

/** One line a flag, for the help. */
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
