/**
 * From command line and environment to one frozen configuration, or to one clear line that says what
 * is wrong. Go's flag syntax: `--f v`, `--f=v`, `-f v`, `-f=v`; the last one wins.
 */
import type { TlsFiles } from '@conclave/base';
import { isToken } from '@conclave/discovery';
import { parseListenUrl } from '@conclave/grpc';
import {
  type DialFiles,
  type FlagFault,
  type FlagReader,
  type LogConfig,
  type ServiceFlags,
  flagFault,
  loadServiceConfig,
  readClientTls,
  readLogConfig,
  serviceUsage,
} from '@conclave/process';
import { DISCOVERY_FLAGS } from './flag-table.js';

export interface DiscoveryConfig extends LogConfig {
  /** Null: no certificate was given. */
  readonly clientTls: TlsFiles | null;
  readonly listenClientUrls: readonly string[];
  readonly listenMetricsUrls: readonly string[];
  /** Null: what the client calls us. */
  readonly advertiseUrl: string | null;
  readonly dataDir: string;
  /** Empty: the registry is our own. */
  readonly backend: readonly string[];
  readonly backendPrefix: string;
  /** `name:password`; '' for none. */
  readonly backendUser: string;
  readonly backendFiles: DialFiles;
  readonly tokenTtlMs: number;
  /** Tokens to create at the start, with the size of each. */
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

export type ConfigResult =
  | { readonly type: 'run'; readonly config: DiscoveryConfig; readonly warnings: readonly string[] }
  | { readonly type: 'show'; readonly what: 'version' | 'help' }
  | FlagFault;

const SERVICE: ServiceFlags = Object.freeze({
  program: 'conclave-discovery',
  summary: 'Start a discovery service, which new members use to bootstrap a cluster.',
  envPrefix: 'CONCLAVE_DISCOVERY_',
  flags: DISCOVERY_FLAGS,
});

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
  const faults: string[] = [];
  const told = { faults, warnings: [...warnings] };
  const config: DiscoveryConfig = Object.freeze({
    listenClientUrls: read.list('listen-client-urls'),
    listenMetricsUrls: read.list('listen-metrics-urls'),
    advertiseUrl:
      read.text('advertise-url') === '' ? null : read.text('advertise-url').replace(/\/+$/, ''),
    dataDir: read.text('data-dir'),
    backend: read.urls('backend'),
    backendPrefix: read.text('backend-prefix').replace(/\/+$/, ''),
    backendUser: read.text('backend-user'),
    backendFiles: {
      caFile: read.text('backend-cacert'),
      certFile: read.text('backend-cert'),
      keyFile: read.text('backend-key'),
    },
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
    clientTls: readClientTls(read, told),
    ...readLogConfig(read, faults),
  });
  faults.push(...faultsOf(config));
  if (faults.length > 0) return flagFault(faults.join('; '), 1);
  return { type: 'run', config, warnings: told.warnings };
}

function isUrl(text: string, schemes: readonly string[]): boolean {
  try {
    return schemes.includes(new URL(text).protocol);
  } catch {
    return false;
  }
}

/** All that is wrong with values that are well formed each. */
function faultsOf(config: DiscoveryConfig): string[] {
  const faults: string[] = [];
  const { listenClientUrls, listenMetricsUrls, advertiseUrl, backend } = config;
  if (listenClientUrls.length === 0) faults.push('--listen-client-urls must list at least one URL');
  for (const url of [...listenClientUrls, ...listenMetricsUrls]) {
    try {
      parseListenUrl(url);
    } catch (error) {
      faults.push((error as Error).message);
    }
  }
  if (advertiseUrl !== null && !isUrl(advertiseUrl, ['http:', 'https:'])) {
    faults.push(`--advertise-url: ${advertiseUrl} is not a valid http or https URL`);
  }
  for (const url of backend) {
    if (!isUrl(url, ['http:', 'https:']))
      faults.push(`--backend: ${url} is not a valid http or https URL`);
    if (listenClientUrls.includes(url))
      faults.push(`--backend: ${url} is this service's own listen URL`);
  }
  for (const [token, size] of config.initialTokens) {
    if (!isToken(token) || size < 1 || size > config.membersMax) {
      faults.push(
        `--initial-tokens: invalid entry ${token}=${size}; the token must have 8 to 64 letters, digits, ` +
          `hyphens or underscores, and the size must be between 1 and ${config.membersMax}`,
      );
    }
  }
  if (backend.length === 0 && config.dataDir === '')
    faults.push('--data-dir is required unless --backend is set');
  if (!/^\/[\x21-\x7e]{0,255}$/.test(config.backendPrefix)) {
    faults.push(
      '--backend-prefix must start with / and have at most 256 printable ASCII characters, without spaces',
    );
  }
  if (config.backendUser !== '' && !/^[^:]+:./.test(config.backendUser)) {
    faults.push('--backend-user must have the form name:password');
  }
  const { caFile, certFile, keyFile } = config.backendFiles;
  if ((certFile === '') !== (keyFile === '')) {
    faults.push('both --backend-cert and --backend-key must be set');
  }
  const isPlain = backend.length === 0 || backend.some((url) => isUrl(url, ['http:']));
  if (isPlain && (caFile !== '' || certFile !== '')) {
    faults.push(
      '--backend-cacert, --backend-cert and --backend-key require https URLs in --backend',
    );
  }
  const { tokenTtlMs, waitMs } = config;
  if (tokenTtlMs !== 0 && tokenTtlMs < 1_000) faults.push('--token-ttl must be 0 or at least 1s');
  if (waitMs < 1_000) faults.push('--wait-timeout must be at least 1s');
  const positive = {
    'max-tokens': config.tokensMax,
    'max-members': config.membersMax,
    'max-value-bytes': config.valueBytesMax,
    'max-body-bytes': config.bodyBytesMax,
    'max-registry-bytes': config.registryBytesMax,
    'max-waiting': config.waitingMax,
  };
  for (const [name, value] of Object.entries(positive)) {
    if (value === 0) faults.push(`--${name} must be positive`);
  }
  return faults;
}
