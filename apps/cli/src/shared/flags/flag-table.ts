/**
 * The definition of a flag, and the flags that several subcommands share. Parsing, defaults, help,
 * completion and the man page all come from such tables.
 * Every start loads this file, so it must import only types.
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

export function flagsOf<const R extends Row>(rows: readonly R[]): readonly RowFlag<R>[] {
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

/** For subcommands that inspect a file. */
export const WRITE_OUT = flagsOf([
  ['write-out', 'FORMAT', 'simple', 'output format: simple, json, fields or table', 'w'],
]);

export const PREFIX = ['prefix', '', '', 'select all keys with the prefix KEY'] as const;

export const SHOW_SECRETS = flagsOf([
  ['show-secrets', '', '', 'show the values of Kubernetes Secrets in YAML output'],
]);

/** For subcommands that create the data directory of a member of a new cluster. */
export const NEW_MEMBER = flagsOf([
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

/** Each subcommand's `flags.ts` adds its tables, so that this layer imports none of them. */
export interface FlagTables {
  shared:
    | typeof CONNECTION
    | typeof WRITE_OUT
    | typeof SHOW_SECRETS
    | typeof NEW_MEMBER
    | typeof ARCHIVE_SOURCE
    | typeof RESTORE_TARGET;
}

/** The union of all flags. It gives the parsed command line its typed names. */
export type KnownFlag = FlagTables[keyof FlagTables][number];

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
