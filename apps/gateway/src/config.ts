/**
 * From command line and environment to one frozen configuration, or to one clear line that says what
 * is wrong. Go's flag syntax: `--f v`, `--f=v`, `-f v`, `-f=v`; the last one wins.
 */
import type { TlsFiles } from '@conclave/base';
import { type FeedOptions, feedOptions } from '@conclave/feed';
import { parseListenUrl } from '@conclave/grpc';
import { dialTarget } from '@conclave/peer-links';
import {
  type FlagFault,
  type FlagReader,
  type LogConfig,
  type ServiceFlags,
  flagFault,
  loadServiceConfig,
  readClientTls,
  readLogConfig,
  readTlsFiles,
  serviceUsage,
} from '@conclave/process';
import { type DiscoveryFlags, asksDiscovery, discoveryFaults } from './discovery.js';
import { GATEWAY_FLAGS } from './flag-table.js';

export interface GatewayConfig extends LogConfig {
  /** For clients; null: no certificate was given. */
  readonly clientTls: TlsFiles | null;
  /** What members are dialled with; null: they are judged by the authorities that Node knows. */
  readonly peerTls: TlsFiles | null;
  /** Members are believed whatever certificate they show. */
  readonly peerTlsAnyServer: boolean;
  readonly name: string;
  /** Empty: the members are found by `discovery` alone; else both are tried. */
  readonly endpoints: readonly string[];
  readonly discovery: DiscoveryFlags;
  readonly listenClientUrls: readonly string[];
  readonly listenMetricsUrls: readonly string[];
  readonly cors: readonly string[];
  readonly hostWhitelist: readonly string[];
  /** JSON over HTTP below `/v3/`. */
  readonly jsonGateway: boolean;
  /** etcd's v2 API below `/v2/`. */
  readonly v2: boolean;
  /** The console at `/console/`. */
  readonly console: boolean;
  readonly requestBytesMax: number;
  readonly concurrentStreamsMax: number;
  readonly keepaliveMinTimeMs: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly electionTimeoutMs: number;
  readonly shutdownGraceMs: number;
  readonly extensiveMetrics: boolean;
  /** Null: no change feed. */
  readonly feed: FeedOptions | null;
}

export type ConfigResult =
  | { readonly type: 'run'; readonly config: GatewayConfig; readonly warnings: readonly string[] }
  | { readonly type: 'show'; readonly what: 'version' | 'help' }
  | FlagFault;

const SERVICE: ServiceFlags = Object.freeze({
  program: 'conclave-gateway',
  summary: 'Start a stateless gateway that routes client requests to a Conclave cluster.',
  envPrefix: 'CONCLAVE_GATEWAY_',
  flags: GATEWAY_FLAGS,
});
const DEFAULT_ENDPOINTS = GATEWAY_FLAGS.find((flag) => flag.name === 'endpoints')?.fallback;

/** So that there is TLS with whoever answers, without a file. */
const NO_CERTIFICATE = { certFile: '', keyFile: '' };

export function usage(): string {
  return serviceUsage(SERVICE);
}

export function loadConfig(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): ConfigResult {
  return loadServiceConfig(SERVICE, args, env, build);
}

function build(read: FlagReader, warnings: readonly string[]): ConfigResult {
  const discovery: DiscoveryFlags = Object.freeze({
    url: read.text('discovery'),
    proxy: read.text('discovery-proxy'),
    token: read.text('discovery-token'),
    endpoints: read.urls('discovery-endpoints'),
    user: read.text('discovery-user'),
    caFile: read.text('discovery-cacert'),
    certFile: read.text('discovery-cert'),
    keyFile: read.text('discovery-key'),
  });
  const byDiscovery = asksDiscovery(discovery);
  const isAnyServer = read.bool('insecure-skip-tls-verify');
  const faults: string[] = [];
  const told = { faults, warnings: [...warnings] };
  const config: GatewayConfig = Object.freeze({
    name: read.text('name'),
    endpoints:
      byDiscovery && read.text('endpoints') === DEFAULT_ENDPOINTS ? [] : read.urls('endpoints'),
    discovery,
    listenClientUrls: read.list('listen-client-urls'),
    listenMetricsUrls: read.list('listen-metrics-urls'),
    cors: read.list('cors'),
    hostWhitelist: read.list('host-whitelist'),
    jsonGateway: read.bool('enable-grpc-gateway'),
    v2: read.bool('enable-v2'),
    console: read.bool('console'),
    requestBytesMax: read.number('max-request-bytes'),
    concurrentStreamsMax: read.number('max-concurrent-streams'),
    keepaliveMinTimeMs: read.durationMs('grpc-keepalive-min-time'),
    keepaliveIntervalMs: read.durationMs('grpc-keepalive-interval'),
    keepaliveTimeoutMs: read.durationMs('grpc-keepalive-timeout'),
    electionTimeoutMs: read.number('election-timeout'),
    shutdownGraceMs: read.durationMs('shutdown-grace'),
    extensiveMetrics: read.text('metrics') === 'extensive',
    clientTls: readClientTls(read, told),
    peerTls: readTlsFiles(read, 'peer-', faults, isAnyServer ? NO_CERTIFICATE : null),
    peerTlsAnyServer: isAnyServer,
    ...readLogConfig(read, faults),
    feed: feedOptions(read, faults),
  });
  faults.push(...faultsOf(config));
  if (faults.length > 0) return flagFault(faults.join('; '), 1);
  return { type: 'run', config, warnings: told.warnings };
}

/** All that is wrong with values that are well formed each. */
function faultsOf(config: GatewayConfig): string[] {
  const faults: string[] = [];
  const { endpoints, listenClientUrls, listenMetricsUrls } = config;
  if (endpoints.length === 0 && !asksDiscovery(config.discovery)) {
    faults.push('--endpoints must list at least one member');
  }
  faults.push(...discoveryFaults(config.discovery));
  if (listenClientUrls.length === 0) faults.push('--listen-client-urls must list at least one URL');
  for (const url of endpoints) {
    const target = dialTarget(url, '/link');
    if (!target.ok) faults.push(`--endpoints: ${target.text}`);
  }
  for (const url of [...listenClientUrls, ...listenMetricsUrls]) {
    try {
      parseListenUrl(url);
    } catch (error) {
      faults.push((error as Error).message);
    }
  }
  for (const url of endpoints) {
    if (listenClientUrls.includes(url))
      faults.push(
        `--endpoints: ${url} is this gateway's own listen URL; use the peer URL of a member`,
      );
  }
  if (config.requestBytesMax === 0) faults.push('--max-request-bytes must be positive');
  if (config.electionTimeoutMs === 0) faults.push('--election-timeout must be positive');
  if (config.concurrentStreamsMax === 0) faults.push('--max-concurrent-streams must be positive');
  return faults;
}
