/**
 * Reads how a new member finds the others: `--initial-cluster`, a v2 or v3 discovery token, or DNS.
 * At most one method may be set. The error messages are etcd's.
 */
import {
  type DialFiles,
  discoveryUrlErrors,
  httpUrlErrors,
  parseCredentials,
  parseTimestamp,
  readDialFiles,
  splitDiscoveryUrls,
} from '@conclave/process';
import type { NodeFlag, NodeFlags } from './flag-table.js';

export interface V3Discovery extends DialFiles {
  readonly type: 'v3';
  readonly token: string;
  readonly endpoints: readonly string[];
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly keepaliveMs: number;
  readonly skipVerify: boolean;
  readonly user: { readonly name: string; readonly password: string } | null;
}

export type Bootstrap =
  | { readonly type: 'static' }
  /** `url` can list several services; see `splitDiscoveryUrls`. */
  | { readonly type: 'v2'; readonly url: string; readonly proxy: string | null }
  | V3Discovery
  | { readonly type: 'srv'; readonly domain: string; readonly serviceName: string };

const V3_ONLY = [
  'discovery-token',
  'discovery-endpoints',
  'discovery-cert',
  'discovery-key',
  'discovery-cacert',
  'discovery-user',
  'discovery-password',
] as const;

const CONFLICT =
  'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", ' +
  '"discovery" or "discovery-srv"';

const BOTH_KINDS =
  'both v2 discovery settings (discovery, discovery-proxy) and v3 discovery settings ' +
  '(discovery-token, discovery-endpoints, discovery-cert, discovery-key, discovery-cacert, ' +
  'discovery-user, discovery-password) are set';

export function readBootstrap(read: NodeFlags, errors: string[]): Bootstrap {
  const isSet = (name: NodeFlag['name']): boolean => read.text(name) !== '';
  const chosen = ['initial-cluster', 'discovery', 'discovery-endpoints', 'discovery-srv'] as const;
  if (chosen.filter(isSet).length > 1) errors.push(CONFLICT);
  if (isSet('discovery-proxy') && V3_ONLY.some(isSet)) errors.push(BOTH_KINDS);
  if (isSet('discovery-token') !== isSet('discovery-endpoints')) {
    errors.push('both --discovery-token and --discovery-endpoints must be set');
  }
  if (isSet('discovery')) return readV2(read, errors);
  if (isSet('discovery-token')) return readV3(read, errors);
  if (isSet('discovery-srv')) {
    const domain = read.text('discovery-srv').replace(/\.$/, '');
    return { type: 'srv', domain, serviceName: read.text('discovery-srv-name') };
  }
  return { type: 'static' };
}

function readV2(read: NodeFlags, errors: string[]): Bootstrap {
  const url = read.text('discovery');
  const proxy = read.text('discovery-proxy');
  errors.push(...discoveryUrlErrors(url));
  if (splitDiscoveryUrls(url).length > 1 && !read.bool('auto-join')) {
    errors.push('--discovery with several URLs requires --auto-join');
  }
  if (proxy !== '') errors.push(...httpUrlErrors('discovery-proxy', [proxy]));
  return { type: 'v2', url, proxy: proxy === '' ? null : proxy };
}

function readV3(read: NodeFlags, errors: string[]): Bootstrap {
  const { certFile, keyFile, caFile } = readDialFiles(read, 'discovery-');
  if ((certFile === '') !== (keyFile === '')) {
    errors.push('both --discovery-cert and --discovery-key must be set');
  }
  const isSecure = !read.bool('discovery-insecure-transport') || certFile !== '' || caFile !== '';
  const given = read
    .text('discovery-endpoints')
    .split(',')
    .map((endpoint) => endpoint.trim());
  if (given.includes('')) {
    errors.push('--discovery-endpoints must not contain empty endpoints');
  }
  const endpoints = given.filter(Boolean).map((endpoint) => {
    return endpoint.includes('://') ? endpoint : `${isSecure ? 'https' : 'http'}://${endpoint}`;
  });
  errors.push(...httpUrlErrors('discovery-endpoints', endpoints));
  const user = read.text('discovery-user');
  const { name, password: inline } = parseCredentials(user) ?? { name: user, password: '' };
  const password = read.text('discovery-password') || inline;
  return {
    type: 'v3',
    token: read.text('discovery-token'),
    endpoints,
    dialTimeoutMs: read.durationMs('discovery-dial-timeout'),
    requestTimeoutMs: read.durationMs('discovery-request-timeout'),
    keepaliveMs: read.durationMs('discovery-keepalive-time'),
    skipVerify: read.bool('discovery-insecure-skip-tls-verify'),
    certFile,
    keyFile,
    caFile,
    user: name === '' ? null : { name, password },
  };
}

/** One member of the initial cluster. */
export interface InitialMember {
  readonly name: string;
  /** Sorted. */
  readonly peerURLs: readonly string[];
}

/**
 * Parses and validates `--initial-cluster`. It applies only at bootstrap, so the caller ignores
 * these errors if the member already has data.
 *
 * Parses `a=http://x:1,b=http://y:2`. A name is repeated for each of its URLs.
 */
export function parseInitialCluster(text: string, errors: string[]): InitialMember[] {
  const urls = new Map<string, string[]>();
  const seen = new Set<string>();
  for (const part of text.split(',').filter((p) => p.trim() !== '')) {
    const at = part.indexOf('=');
    const name = part.slice(0, at).trim();
    const url = part
      .slice(at + 1)
      .trim()
      .replace(/\/$/, '');
    if (at < 1 || url === '') {
      errors.push(
        `error setting up initial cluster: malformed entry "${part}" (expected name=url)`,
      );
      continue;
    }
    const error = peerUrlError(url);
    if (error !== null) errors.push(`error setting up initial cluster: ${error}`);
    if (seen.has(url)) {
      errors.push(`error setting up initial cluster: initial cluster ${text} has duplicate url`);
    }
    seen.add(url);
    urls.set(name, [...(urls.get(name) ?? []), url]);
  }
  return [...urls].map(([name, list]) => ({ name, peerURLs: list.sort() }));
}

/** Returns etcd's error message if other members could not connect to the URL. */
export function peerUrlError(url: string): string | null {
  const [, scheme = '', rest = ''] = /^([a-z][a-z\d+.-]*):\/\/(.*)$/is.exec(url) ?? [];
  switch (scheme.toLowerCase()) {
    case 'unix':
    case 'unixs':
      return rest === '' ? `${url} does not include a socket path` : null;
    case 'http':
    case 'https':
      break;
    default:
      return `URL scheme must be http, https, unix, or unixs: ${url}`;
  }
  const slash = rest.indexOf('/');
  const host = slash < 0 ? rest : rest.slice(0, slash);
  if (!/^(\[[^\]]+\]|[^:[\]]+):\d{1,5}$/.test(host) || !URL.canParse(url)) {
    return `URL address does not have the form "host:port": ${url}`;
  }
  return slash < 0 ? null : `URL must not contain a path: ${url}`;
}

/** Checks only the name. The URLs are compared later, because that needs DNS. */
export function checkLocalName(
  name: string,
  initialCluster: readonly InitialMember[],
  errors: string[],
): void {
  if (initialCluster.some((member) => member.name === name)) return;
  errors.push(`couldn't find local name "${name}" in the initial cluster configuration`);
}

export interface AutoJoinConfig {
  readonly rejoinsAfterRemoval: boolean;
  /** 0 if a member is replaced only by one of the same name. */
  readonly replaceDeadMs: number;
  /** Overrides a smaller size of the discovery token. */
  readonly growTo: number;
}

/** Returns null without `--auto-join`. */
export function readAutoJoin(read: NodeFlags, errors: string[]): AutoJoinConfig | null {
  const rejoinsAfterRemoval = read.bool('rejoin-after-removal');
  const replaceDeadMs = read.durationMs('replace-dead-after');
  if (replaceDeadMs < 0) errors.push('--replace-dead-after must not be negative');
  if (!read.bool('auto-join')) {
    if (replaceDeadMs > 0) errors.push('--replace-dead-after requires --auto-join');
    if (rejoinsAfterRemoval) errors.push('--rejoin-after-removal requires --auto-join');
    return null;
  }
  if (hasTlsListener(read.urls('listen-peer-urls')) && read.text('peer-trusted-ca-file') === '') {
    errors.push(
      '--auto-join with peer TLS requires --peer-trusted-ca-file, because the peer certificate ' +
        'authorizes membership changes',
    );
  }
  return { rejoinsAfterRemoval, replaceDeadMs, growTo: read.number('grow-to') };
}

export function readJoinToken(read: NodeFlags): string {
  const usesDiscovery = read.text('discovery') !== '' || read.text('discovery-token') !== '';
  return usesDiscovery ? '' : read.text('initial-cluster-token');
}

/** Whether only this host can reach the URL. */
export function isLoopbackUrl(url: string): boolean {
  return /^(unixs?:|https?:\/\/(localhost|127(\.\d+){3}|\[::1\])(:|\/|$))/i.test(url);
}

export function hasTlsListener(urls: readonly string[]): boolean {
  return urls.some((url) => /^(https|unixs):/i.test(url));
}

type RestoreTarget =
  | { readonly type: 'latest' }
  | { readonly type: 'revision'; readonly revision: number }
  | { readonly type: 'time'; readonly timeMs: number };

export interface RestoreConfig {
  readonly url: string;
  readonly keyFile: string | null;
  readonly bumpRevision: number;
  readonly target: RestoreTarget;
  /** The operator's choice, which holds only while `newest` is the number of the newest timeline. */
  readonly timeline: { readonly number: number; readonly newest: number } | null;
}

function readRestoreTarget(read: NodeFlags, errors: string[]): RestoreTarget {
  const revision = read.number('restore-to-revision');
  const time = read.text('restore-to-time');
  if (time === '') return revision === 0 ? { type: 'latest' } : { type: 'revision', revision };
  if (revision > 0)
    errors.push('--restore-to-revision and --restore-to-time cannot be used together');
  const timeMs = parseTimestamp(time);
  if (timeMs !== null) return { type: 'time', timeMs };
  errors.push(
    `--restore-to-time must be a time with a zone, such as 2026-03-01T09:30:00Z, got "${time}"`,
  );
  return { type: 'latest' };
}

/** Returns null if `--restore-from` is not set. */
export function readRestoreConfig(read: NodeFlags, errors: string[]): RestoreConfig | null {
  const url = read.text('restore-from');
  const target = readRestoreTarget(read, errors);
  if (url === '' && target.type !== 'latest') {
    errors.push('--restore-to-revision and --restore-to-time require --restore-from');
  }
  if (url === '') return null;
  const timeline = read.text('restore-timeline');
  const choice = /^([1-9]\d{0,5})-of-([1-9]\d{0,5})$/.exec(timeline);
  if (timeline !== '' && choice === null) {
    errors.push(
      `--restore-timeline must name a timeline and the newest one, as in 1-of-2, got "${timeline}"`,
    );
  }
  return {
    url,
    target,
    timeline: choice && { number: Number(choice[1]), newest: Number(choice[2]) },
    keyFile: read.text('backup-key-file') || null,
    bumpRevision: read.number('restore-bump-revision'),
  };
}
