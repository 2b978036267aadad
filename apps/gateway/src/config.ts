/** Builds and validates the configuration of the gateway. */
import { type AccessLogOptions, accessLogOptions } from '@conclave/access-log';
import type { TlsFiles } from '@conclave/base';
import { type FeedOptions, feedOptions } from '@conclave/feed';
import { type MemberSettings, dialTarget } from '@conclave/peer-links';
import {
  type ConfigProblems,
  type ConfigResult,
  type DialFiles,
  type EndpointConfig,
  type Environment,
  type FlagReader,
  type HelpLevel,
  type LogConfig,
  type ServiceDefinition,
  dialTlsErrors,
  discoveryUrlErrors,
  httpUrlErrors,
  listenUrlErrors,
  loadServiceConfig,
  parseCredentials,
  readClientTls,
  readDialFiles,
  readDialSecrets,
  readEndpointConfig,
  readLogConfig,
  readMemoryLimit,
  readTlsFiles,
  serviceUsage,
  splitDiscoveryUrls,
} from '@conclave/process';
import { type GatewayBudget, type MemoryLimit, gatewayBudget } from '@conclave/memory';
import {
  DEFAULT_V2_CLIENT,
  type TokenClient,
  V2TokenClient,
  V3TokenClient,
} from '@conclave/discovery';
import { Client } from '@conclave/sdk';
import { AUTO } from './advertised-urls.js';
import { COMMON_FLAGS, GATEWAY_FLAGS, GATEWAY_GROUPS, type GatewayFlag } from './flag-table.js';

export interface GatewayConfig extends EndpointConfig, LogConfig {
  /** Null if TLS is not configured. */
  readonly clientTls: TlsFiles | null;
  /** For connections to members. If null, they are verified against the default CAs. */
  readonly peerTls: TlsFiles | null;
  /** Accept any certificate from members. */
  readonly peerTlsAnyServer: boolean;
  readonly name: string;
  /** If empty, members are found only through `discovery`. */
  readonly endpoints: readonly string[];
  readonly discovery: DiscoveryFlags;
  readonly listenClientUrls: readonly string[];
  /** If empty, the member list is not changed. */
  readonly advertiseClientUrls: readonly string[];
  readonly listenMetricsUrls: readonly string[];
  /** The flags that are set, and that override the members' values. */
  readonly givenSettings: Partial<MemberSettings>;
  readonly shutdownGraceMs: number;
  /** Validate the settings and exit. */
  readonly dryRun: boolean;
  readonly memoryLimit: MemoryLimit;
  readonly memory: GatewayBudget;
  /** Null if the change feed is disabled. */
  readonly feed: FeedOptions | null;
  /** Null if the access log is disabled. */
  readonly accessLog: AccessLogOptions | null;
}

const SERVICE: ServiceDefinition<GatewayFlag, GatewayConfig> = {
  program: 'conclave-gateway',
  summary: 'Start a stateless gateway that routes client requests to a Conclave cluster.',
  envPrefixes: ['CONCLAVE_GATEWAY_'],
  flags: GATEWAY_FLAGS,
  groups: GATEWAY_GROUPS,
  common: COMMON_FLAGS,
  build,
};
const DEFAULT_ENDPOINTS = GATEWAY_FLAGS.find((flag) => flag.name === 'endpoints')?.fallback;

/** Enables TLS options for `--insecure-skip-tls-verify` when no file is set. */
const NO_CERTIFICATE = { certFile: '', keyFile: '' };

export function usage(level: HelpLevel): string {
  return serviceUsage(SERVICE, level);
}

export function loadConfig(args: readonly string[], env: Environment): ConfigResult<GatewayConfig> {
  return loadServiceConfig(SERVICE, args, env);
}

function build(read: FlagReader<GatewayFlag>, problems: ConfigProblems): GatewayConfig {
  const discovery: DiscoveryFlags = Object.freeze({
    url: read.text('discovery'),
    proxy: read.text('discovery-proxy'),
    token: read.text('discovery-token'),
    endpoints: read.urls('discovery-endpoints'),
    user: read.text('discovery-user'),
    ...readDialFiles(read, 'discovery-'),
  });
  const byDiscovery = usesDiscovery(discovery);
  const isAnyServer = read.bool('insecure-skip-tls-verify');
  const { errors } = problems;
  const memoryLimit = readMemoryLimit(read, errors);
  const config: GatewayConfig = {
    name: read.text('name'),
    endpoints:
      byDiscovery && read.text('endpoints') === DEFAULT_ENDPOINTS ? [] : read.urls('endpoints'),
    discovery,
    listenClientUrls: read.list('listen-client-urls'),
    advertiseClientUrls: read.list('advertise-client-urls').map((url) => url.replace(/\/$/, '')),
    listenMetricsUrls: read.list('listen-metrics-urls'),
    ...readEndpointConfig(read),
    givenSettings: {
      ...(read.isSet('election-timeout') && { electionMs: read.number('election-timeout') }),
      ...(read.isSet('max-request-bytes') && { maxRequestBytes: read.number('max-request-bytes') }),
    },
    shutdownGraceMs: read.durationMs('shutdown-grace'),
    memoryLimit,
    memory: gatewayBudget(memoryLimit),
    clientTls: readClientTls(read, problems),
    peerTls: readTlsFiles(read, 'peer-', errors, isAnyServer ? NO_CERTIFICATE : null),
    peerTlsAnyServer: isAnyServer,
    ...readLogConfig(read, errors),
    ...(read.bool('dry-run') && { logOutputs: ['stderr'] }),
    dryRun: read.bool('dry-run'),
    feed: feedOptions(read, errors),
    accessLog: accessLogOptions(read, read.list('log-outputs'), errors),
  };
  errors.push(...validate(config));
  return config;
}

/** Checks the constraints that the flag types do not express. */
function validate(config: GatewayConfig): string[] {
  const errors: string[] = [];
  const { endpoints, listenClientUrls, listenMetricsUrls } = config;
  if (endpoints.length === 0 && !usesDiscovery(config.discovery)) {
    errors.push('--endpoints must list at least one member');
  }
  errors.push(...discoveryErrors(config.discovery));
  const hasPeerFiles = Boolean(config.peerTls?.certFile || config.peerTls?.trustedCaFile);
  const mayUseTls =
    usesDiscovery(config.discovery) || endpoints.some((url) => /^(https|unixs):/i.test(url));
  if (hasPeerFiles && !mayUseTls) {
    errors.push(
      '--endpoints has no https URL, so the gateway would connect to the members without TLS despite ' +
        'its --peer-* files; add the https peer URLs of the members, or remove those flags',
    );
  }
  if (listenClientUrls.length === 0) errors.push('--listen-client-urls must list at least one URL');
  for (const url of endpoints) {
    const target = dialTarget(url, '/link');
    if (!target.ok) errors.push(`--endpoints: ${target.text}`);
  }
  errors.push(...listenUrlErrors([...listenClientUrls, ...listenMetricsUrls]));
  for (const url of endpoints) {
    if (listenClientUrls.includes(url))
      errors.push(
        `--endpoints: ${url} is this gateway's own listen URL; use the peer URL of a member`,
      );
  }
  const advertised = config.advertiseClientUrls.filter((url) => url !== AUTO);
  errors.push(...httpUrlErrors('advertise-client-urls', advertised));
  if (config.maxRequestBytes === 0) errors.push('--max-request-bytes must be positive');
  if (config.givenSettings.electionMs === 0) errors.push('--election-timeout must be positive');
  if (config.limits.concurrentStreamsMax === 0)
    errors.push('--max-concurrent-streams must be positive');
  return errors;
}

/** The flags with which a gateway finds members through a discovery token. */
export interface DiscoveryFlags extends DialFiles {
  /** The URLs of a v2 token, or ''. */
  readonly url: string;
  readonly proxy: string;
  /** A v3 token, or ''. */
  readonly token: string;
  readonly endpoints: readonly string[];
  /** `name:password`, or '' for none. */
  readonly user: string;
}

function usesDiscovery(flags: DiscoveryFlags): boolean {
  return flags.url !== '' || flags.token !== '' || flags.endpoints.length > 0;
}

function discoveryErrors(flags: DiscoveryFlags): string[] {
  const errors: string[] = [];
  if ((flags.token === '') !== (flags.endpoints.length === 0)) {
    errors.push('both --discovery-token and --discovery-endpoints must be set');
  }
  if (flags.url !== '' && flags.token !== '') {
    errors.push('--discovery and --discovery-token are mutually exclusive');
  }
  if ((flags.certFile === '') !== (flags.keyFile === '')) {
    errors.push('both --discovery-cert and --discovery-key must be set');
  }
  if (flags.user !== '' && !/^[^:]+:./.test(flags.user)) {
    errors.push('--discovery-user must have the form name:password');
  }
  if (flags.url !== '') errors.push(...discoveryUrlErrors(flags.url));
  if (flags.proxy !== '') errors.push(...httpUrlErrors('discovery-proxy', [flags.proxy]));
  errors.push(...httpUrlErrors('discovery-endpoints', flags.endpoints));
  if (usesDiscovery(flags)) {
    errors.push(...dialTlsErrors(flags, 'discovery-', 'discovery-endpoints', flags.endpoints));
  }
  return errors;
}

/** Returns a client for each discovery service. Throws if a TLS file cannot be used. */
export function tokenClients(flags: DiscoveryFlags): TokenClient[] {
  if (flags.url !== '') {
    const proxy = flags.proxy === '' ? null : flags.proxy;
    return splitDiscoveryUrls(flags.url).map(
      (url) => new V2TokenClient({ ...DEFAULT_V2_CLIENT, url, proxy }),
    );
  }
  if (flags.token === '') return [];
  const user = parseCredentials(flags.user);
  const { endpoints } = flags;
  const tls = readDialSecrets(flags, 'discovery-');
  return [
    new V3TokenClient(flags.token, new Client({ endpoints, tls, user, maxAttemptsPerEndpoint: 1 })),
  ];
}
