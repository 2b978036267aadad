/**
 * Reads how a new member finds the others: `--initial-cluster`, a v2 or v3 discovery token, or DNS.
 * At most one method may be set. The error messages are etcd's.
 */
import {
  type DialFiles,
  httpUrlErrors,
  isHttpUrl,
  parseCredentials,
  readDialFiles,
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
  errors.push(...httpUrlErrors('discovery', [url]));
  if (isHttpUrl(url) && new URL(url).pathname === '/')
    errors.push(`--discovery: ${url} does not include a token`);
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
