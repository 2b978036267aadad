/** How a member, and its operator, reach the token that the discovery flags name. */
import { unescape } from 'node:querystring';
import { shellWord } from '@conclave/base';
import type { Bootstrap, V3Discovery } from '@conclave/node';
import { readDialSecrets, splitDiscoveryUrls } from '@conclave/process';
import { Client } from '@conclave/sdk';
import type { TokenClient } from '../client/join.js';
import { DEFAULT_V2_CLIENT, V2TokenClient } from '../client/v2-client.js';
import { V3TokenClient, registrationKey } from '../client/v3-client.js';
import type { TokenAccess } from './token-candidates.js';

export type TokenBootstrap = Extract<Bootstrap, { readonly type: 'v2' | 'v3' }>;

export function usesToken(bootstrap: Bootstrap): bootstrap is TokenBootstrap {
  return bootstrap.type === 'v2' || bootstrap.type === 'v3';
}

/** Returns one bootstrap for each service that the flags list. */
export function servicesOf(bootstrap: TokenBootstrap): TokenBootstrap[] {
  if (bootstrap.type === 'v3') return [bootstrap];
  return splitDiscoveryUrls(bootstrap.url).map((url) => ({ ...bootstrap, url }));
}

/** Throws if a TLS file cannot be used. */
export function tokenClient(bootstrap: TokenBootstrap): TokenClient {
  if (bootstrap.type === 'v3') return v3Client(bootstrap);
  return new V2TokenClient({ ...DEFAULT_V2_CLIENT, url: bootstrap.url, proxy: bootstrap.proxy });
}

function v3Client(discovery: V3Discovery): TokenClient {
  const secrets = readDialSecrets(discovery, 'discovery-');
  const hasTls = discovery.endpoints.some((url) => /^https:/i.test(url));
  const hasOptions = hasTls && (secrets !== null || discovery.skipVerify);
  const client = new Client({
    endpoints: discovery.endpoints,
    dialTimeoutMs: discovery.dialTimeoutMs,
    timeoutMs: discovery.requestTimeoutMs,
    pingIntervalMs: discovery.keepaliveMs,
    tls: hasOptions ? { ...secrets, rejectUnauthorized: !discovery.skipVerify } : null,
    user: discovery.user,
    maxAttemptsPerEndpoint: 1,
  });
  return new V3TokenClient(discovery.token, client);
}

/** The commands contain no password. */
export function tokenAccess(bootstrap: TokenBootstrap): TokenAccess {
  if (bootstrap.type === 'v3') {
    const { token, endpoints, caFile, certFile, keyFile, user, skipVerify } = bootstrap;
    const files = { cacert: caFile, cert: certFile, key: keyFile };
    const flags = flagsOf({ endpoints: endpoints.join(), ...files, user: user?.name });
    if (skipVerify) flags.push('--insecure-skip-tls-verify');
    const words = (id: string): string[] => ['del', registrationKey(token, id), ...flags];
    return { name: token, deleteCommand: (id) => commandOf('conclavectl', words(id)) };
  }
  const { origin, pathname, protocol } = new URL(bootstrap.url);
  const path = pathname.replace(/\/+$/, '');
  const flags = flagsOf({
    proxy: bootstrap.proxy && new URL(bootstrap.proxy).origin,
    cacert: protocol === 'https:' ? process.env['NODE_EXTRA_CA_CERTS'] : '',
  });
  const urlOf = (id: string): string => `${origin}${path}/${encodeURIComponent(id)}`;
  const name = unescape(path.slice(path.lastIndexOf('/') + 1));
  // The command is logged. The Compose files have the token in this variable of `.env`.
  const wordOf = (id: string): string =>
    name === process.env['CONCLAVE_TOKEN']
      ? urlOf(id).split(name).map(shellWord).join('$CONCLAVE_TOKEN')
      : shellWord(urlOf(id));
  return {
    name,
    deleteCommand: (id) => `${commandOf('curl', [...flags, '-X', 'DELETE'])} ${wordOf(id)}`,
  };
}

function flagsOf(values: Readonly<Record<string, string | null | undefined>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => (value ? [`--${name}`, value] : []));
}

export function commandOf(program: string, words: readonly string[]): string {
  return [program, ...words.map(shellWord)].join(' ');
}
