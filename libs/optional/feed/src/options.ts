/** The feed's flags and their validation. */
import { isIPv6 } from 'node:net';
import { type ByteString, encodeUtf8, toByteString } from '@conclave/base';
import { validatePrefix, validateStreamName } from './subject.js';

export interface FeedOptions {
  /** NATS servers, `nats://host:port` or `tls://host:port`. */
  readonly servers: readonly string[];
  /** The leading tokens of every subject. */
  readonly prefix: string;
  readonly stream: string;
  /** Only keys with this prefix are published. */
  readonly keyPrefix: ByteString;
  /** Whether the stream must always contain the complete state. */
  readonly publishesState: boolean;
  /** Applies if the feed creates the stream. 0 means no limit. */
  readonly maxAgeMs: number;
  readonly maxBytes: number;
  readonly replicas: number;
  /** The time until another process takes over from a failed publisher. */
  readonly leaseTtlS: number;
  /** File paths, or '' for none. The files are read on each connection. */
  readonly credsFile: string;
  readonly tokenFile: string;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** Keys with this prefix belong to the feed and are not published. */
export const RESERVED_PREFIX: ByteString = '_conclave/';

/** The publisher holds this key under a lease. */
export function claimKey(stream: string): ByteString {
  return `${RESERVED_PREFIX}feed/${stream}`;
}

/** This key lists the members of the cluster that the stream belongs to. */
export function ownerKey(stream: string): ByteString {
  return `${RESERVED_PREFIX}feed-owner/${stream}`;
}

/** Limits and intervals that are not configurable. */
export const FEED_LIMITS = Object.freeze({
  /** Fencing assumes that no other release has a larger window. */
  windowMessages: 256,
  windowBytes: 4 * 1024 * 1024,
  queueItemsMax: 4_096,
  queueBytesMax: 8 * 1024 * 1024,
  revisionChangesMax: 1_024,
  revisionBytesMax: 4 * 1024 * 1024,
  markIntervalMs: 30_000,
  tickMs: 100,
  pollMs: 500,
  /** Not above `pollMs`, so that an idle member takes over a free claim as quickly as a busy one. */
  idleTickMs: 500,
  /** A read wakes all members. While a member has a leader and no changes, it only detects a stall. */
  idlePollMs: 30_000,
  progressMs: 1_000,
  inspectionMs: 5_000,
  silenceMsMax: 15_000,
  publishTimeoutMs: 5_000,
  retryFirstMs: 100,
  retryMaxMs: 5_000,
  /** The retry interval after an error that requires an operator. */
  refusedRetryMs: 5_000,
});

/** Members and gateways share these flags. */
export const FEED_FLAGS = [
  [
    'feed-nats',
    'list',
    '',
    'Comma-separated NATS server URLs to publish changes to. If empty, the change feed is disabled.',
  ],
  [
    'feed-prefix',
    'string',
    'conclave',
    'Prefix of the NATS subjects that the change feed publishes to.',
  ],
  [
    'feed-stream',
    'string',
    'CONCLAVE',
    'Name of the JetStream stream. The feed creates the stream if it does not exist.',
  ],
  [
    'feed-key-prefix',
    'string',
    '',
    'Publish only changes to keys with this prefix.',
    { security: true },
  ],
  [
    'feed-state',
    'bool',
    'false',
    'Also publish all current keys, at the start and after missed changes, so that consumers need only NATS.',
  ],
  [
    'feed-stream-max-age',
    'duration',
    '0s',
    'Maximum message age, applied when the feed creates the stream. 0 means no limit.',
  ],
  [
    'feed-stream-max-bytes',
    'uint',
    '0',
    'Maximum stream size in bytes, applied when the feed creates the stream. 0 means no limit.',
  ],
  [
    'feed-stream-replicas',
    'uint',
    '1',
    'Number of stream replicas, applied when the feed creates the stream.',
  ],
  [
    'feed-lease-ttl',
    'duration',
    '5s',
    'Time after which another process takes over from a failed publisher.',
  ],
  ['feed-nats-creds-file', 'string', '', 'Path to the NATS credentials file (JWT and seed).'],
  [
    'feed-nats-token-file',
    'string',
    '',
    'Path to a file that contains the NATS token, or user:password.',
  ],
  [
    'feed-nats-ca-file',
    'string',
    '',
    'Path to the CA bundle used to verify the NATS servers.',
    { security: true },
  ],
  ['feed-nats-cert-file', 'string', '', 'Path to the client certificate for NATS.'],
  ['feed-nats-key-file', 'string', '', 'Path to the private key for --feed-nats-cert-file.'],
] as const;

type FeedFlagName<Type = string> = Extract<(typeof FEED_FLAGS)[number], { 1: Type }>[0];

/** Provides a program's parsed flags. */
export interface FlagReader {
  text(name: FeedFlagName): string;
  bool(name: FeedFlagName<'bool'>): boolean;
  list(name: FeedFlagName<'list'>): readonly string[];
  number(name: FeedFlagName<'uint'>): number;
  durationMs(name: FeedFlagName<'duration'>): number;
}

/** Returns null if the feed is disabled. Appends all validation errors to `errors`. */
export function feedOptions(read: FlagReader, errors: string[]): FeedOptions | null {
  const servers = read.list('feed-nats');
  if (servers.length === 0) return null;
  const options: FeedOptions = Object.freeze({
    servers,
    prefix: read.text('feed-prefix'),
    stream: read.text('feed-stream'),
    keyPrefix: toByteString(encodeUtf8(read.text('feed-key-prefix'))),
    publishesState: read.bool('feed-state'),
    maxAgeMs: read.durationMs('feed-stream-max-age'),
    maxBytes: read.number('feed-stream-max-bytes'),
    replicas: read.number('feed-stream-replicas'),
    leaseTtlS: Math.ceil(read.durationMs('feed-lease-ttl') / 1_000),
    credsFile: read.text('feed-nats-creds-file'),
    tokenFile: read.text('feed-nats-token-file'),
    caFile: read.text('feed-nats-ca-file'),
    certFile: read.text('feed-nats-cert-file'),
    keyFile: read.text('feed-nats-key-file'),
  });
  for (const [i, server] of servers.entries()) {
    if (isServer(server)) continue;
    // The text may contain a token in any position.
    errors.push(
      `--feed-nats: URL ${i + 1} must have the form nats://host:port or tls://host:port; put credentials in --feed-nats-token-file`,
    );
  }
  const prefix = validatePrefix(options.prefix);
  if (prefix !== null) errors.push(`--feed-prefix: ${prefix}`);
  const stream = validateStreamName(options.stream);
  if (stream !== null) errors.push(`--feed-stream: ${stream}`);
  const { replicas, leaseTtlS } = options;
  if (replicas < 1 || replicas > 5) errors.push('--feed-stream-replicas must be between 1 and 5');
  if (leaseTtlS < 2 || leaseTtlS > 3_600) errors.push('--feed-lease-ttl must be between 2s and 1h');
  if (options.credsFile !== '' && options.tokenFile !== '') {
    errors.push('--feed-nats-creds-file and --feed-nats-token-file are mutually exclusive');
  }
  if ((options.certFile === '') !== (options.keyFile === '')) {
    errors.push('--feed-nats-cert-file and --feed-nats-key-file must be set together');
  }
  if (options.keyPrefix.startsWith(RESERVED_PREFIX)) {
    errors.push(`--feed-key-prefix: keys under ${RESERVED_PREFIX} are never published`);
  }
  return options;
}

/** Rejects an invalid host or port at startup, because the NATS client would retry it forever. */
function isServer(server: string): boolean {
  const authority = server.replace(/^(nats|tls):\/\//, '');
  if (isIPv6(authority)) return true;
  const [, address = '', host = '', port = '1'] =
    /^(?:\[([^\]]+)\]|([^\s/@:[\]]+))(?::(\d+))?$/.exec(authority) ?? [];
  return (host !== '' || isIPv6(address)) && Number(port) > 0 && Number(port) <= 65_535;
}
