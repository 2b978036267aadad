/** Builds and validates the configuration of the discovery service. */
import type { TlsFiles } from '@conclave/base';
import { isToken } from '@conclave/discovery';
import {
  type ConfigProblems,
  type ConfigResult,
  type DialFiles,
  type Environment,
  type FlagReader,
  type HelpLevel,
  type LogConfig,
  type ServiceDefinition,
  dialTlsErrors,
  httpUrlErrors,
  listenUrlErrors,
  loadServiceConfig,
  readClientTls,
  readDialFiles,
  readLogConfig,
  serviceUsage,
} from '@conclave/process';
import {
  COMMON_FLAGS,
  DISCOVERY_FLAGS,
  DISCOVERY_GROUPS,
  type DiscoveryFlag,
} from './flag-table.js';

export interface DiscoveryConfig extends LogConfig {
  /** Null if TLS is not configured. */
  readonly clientTls: TlsFiles | null;
  readonly listenClientUrls: readonly string[];
  readonly listenMetricsUrls: readonly string[];
  /** If null, the Host header of each request is used. */
  readonly advertiseUrl: string | null;
  readonly dataDir: string;
  /** If empty, the registry is stored in `dataDir`. */
  readonly backend: readonly string[];
  readonly backendPrefix: string;
  /** `name:password`, or '' for none. */
  readonly backendUser: string;
  readonly backendFiles: DialFiles;
  readonly tokenTtlMs: number;
  /** The tokens to create at start-up, with their cluster sizes. */
  readonly initialTokens: ReadonlyMap<string, number>;
  readonly tokensMax: number;
  readonly membersMax: number;
  readonly valueBytesMax: number;
  readonly bodyBytesMax: number;
  readonly registryBytesMax: number;
  readonly waitingMax: number;
  readonly waitMs: number;
  readonly requestsPerSecond: number;
  readonly tokensPerMinute: number;
  readonly shutdownGraceMs: number;
}

const SERVICE: ServiceDefinition<DiscoveryFlag, DiscoveryConfig> = {
  program: 'conclave-discovery',
  summary: 'Start a discovery service, which new members use to bootstrap a cluster.',
  envPrefixes: ['CONCLAVE_DISCOVERY_'],
  flags: DISCOVERY_FLAGS,
  groups: DISCOVERY_GROUPS,
  common: COMMON_FLAGS,
  build,
};

export function usage(level: HelpLevel): string {
  return serviceUsage(SERVICE, level);
}

export function loadConfig(
  args: readonly string[],
  env: Environment,
): ConfigResult<DiscoveryConfig> {
  return loadServiceConfig(SERVICE, args, env);
}

function build(read: FlagReader<DiscoveryFlag>, problems: ConfigProblems): DiscoveryConfig {
  const { errors } = problems;
  const config: DiscoveryConfig = {
    listenClientUrls: read.list('listen-client-urls'),
    listenMetricsUrls: read.list('listen-metrics-urls'),
    advertiseUrl:
      read.text('advertise-url') === '' ? null : read.text('advertise-url').replace(/\/+$/, ''),
    dataDir: read.text('data-dir'),
    backend: read.urls('backend'),
    backendPrefix: read.text('backend-prefix').replace(/\/+$/, ''),
    backendUser: read.text('backend-user'),
    backendFiles: readDialFiles(read, 'backend-'),
    tokenTtlMs: read.durationMs('token-ttl'),
    initialTokens: new Map(
      read.list('initial-tokens').map((pair) => {
        const [token = '', size = ''] = pair.split('=');
        return [token, /^\d{1,4}$/.test(size) ? Number(size) : 0];
      }),
    ),
    tokensMax: read.number('max-tokens'),
    membersMax: read.number('max-members'),
    valueBytesMax: read.number('max-value-bytes'),
    bodyBytesMax: read.number('max-body-bytes'),
    registryBytesMax: read.number('max-registry-bytes'),
    waitingMax: read.number('max-waiting'),
    waitMs: read.durationMs('wait-timeout'),
    requestsPerSecond: read.number('request-rate'),
    tokensPerMinute: read.number('token-rate'),
    shutdownGraceMs: read.durationMs('shutdown-grace'),
    clientTls: readClientTls(read, problems),
    ...readLogConfig(read, errors),
  };
  errors.push(...validate(config));
  return config;
}

/** Checks the constraints that the flag types do not express. */
function validate(config: DiscoveryConfig): string[] {
  const errors: string[] = [];
  const { listenClientUrls, listenMetricsUrls, advertiseUrl, backend } = config;
  if (listenClientUrls.length === 0) errors.push('--listen-client-urls must list at least one URL');
  errors.push(...listenUrlErrors([...listenClientUrls, ...listenMetricsUrls]));
  if (advertiseUrl !== null) errors.push(...httpUrlErrors('advertise-url', [advertiseUrl]));
  for (const url of backend) {
    errors.push(...httpUrlErrors('backend', [url]));
    if (listenClientUrls.includes(url))
      errors.push(`--backend: ${url} is this service's own listen URL`);
  }
  for (const [i, [token, size]] of [...config.initialTokens].entries()) {
    if (!isToken(token) || size < 1 || size > config.membersMax) {
      errors.push(
        `--initial-tokens: entry ${i + 1} is invalid; the token must have 8 to 64 letters, digits, ` +
          `hyphens or underscores, and the size must be between 1 and ${config.membersMax}`,
      );
    }
  }
  if (backend.length === 0 && config.dataDir === '')
    errors.push('--data-dir is required unless --backend is set');
  if (!/^\/[\x21-\x7e]{0,255}$/.test(config.backendPrefix)) {
    errors.push(
      '--backend-prefix must start with / and have at most 256 printable ASCII characters, without spaces',
    );
  }
  if (config.backendUser !== '' && !/^[^:]+:./.test(config.backendUser)) {
    errors.push('--backend-user must have the form name:password');
  }
  const { certFile, keyFile } = config.backendFiles;
  if ((certFile === '') !== (keyFile === '')) {
    errors.push('both --backend-cert and --backend-key must be set');
  }
  errors.push(...dialTlsErrors(config.backendFiles, 'backend-', 'backend', backend));
  const { tokenTtlMs, waitMs } = config;
  if (tokenTtlMs !== 0 && tokenTtlMs < 1_000) errors.push('--token-ttl must be 0 or at least 1s');
  if (waitMs < 1_000) errors.push('--wait-timeout must be at least 1s');
  const positive = {
    'max-tokens': config.tokensMax,
    'max-members': config.membersMax,
    'max-value-bytes': config.valueBytesMax,
    'max-body-bytes': config.bodyBytesMax,
    'max-registry-bytes': config.registryBytesMax,
    'max-waiting': config.waitingMax,
  };
  for (const [name, value] of Object.entries(positive)) {
    if (value === 0) errors.push(`--${name} must be positive`);
  }
  return errors;
}
