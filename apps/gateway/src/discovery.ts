/** The flags with which a gateway finds members through a discovery token. */
import {
  DEFAULT_V2_CLIENT,
  type TokenClient,
  V2TokenClient,
  V3TokenClient,
} from '@conclave/discovery';
import {
  type DialFiles,
  httpUrlErrors,
  isHttpUrl,
  parseCredentials,
  readDialSecrets,
} from '@conclave/process';
import { Client } from '@conclave/sdk';

export interface DiscoveryFlags extends DialFiles {
  /** The URL of a v2 token, or ''. */
  readonly url: string;
  readonly proxy: string;
  /** A v3 token, or ''. */
  readonly token: string;
  readonly endpoints: readonly string[];
  /** `name:password`, or '' for none. */
  readonly user: string;
}

export function usesDiscovery(flags: DiscoveryFlags): boolean {
  return flags.url !== '' || flags.token !== '' || flags.endpoints.length > 0;
}

export function discoveryErrors(flags: DiscoveryFlags): string[] {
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
  if (flags.url !== '') errors.push(...httpUrlErrors('discovery', [flags.url]));
  if (flags.proxy !== '') errors.push(...httpUrlErrors('discovery-proxy', [flags.proxy]));
  errors.push(...httpUrlErrors('discovery-endpoints', flags.endpoints));
  if (isHttpUrl(flags.url) && new URL(flags.url).pathname === '/') {
    errors.push(`--discovery: ${flags.url} does not include a token`);
  }
  return errors;
}

/** Returns null if no token is set. Throws if a TLS file cannot be used. */
export function tokenClient(flags: DiscoveryFlags): TokenClient | null {
  if (flags.url !== '') {
    const proxy = flags.proxy === '' ? null : flags.proxy;
    return new V2TokenClient({ ...DEFAULT_V2_CLIENT, url: flags.url, proxy });
  }
  if (flags.token === '') return null;
  const user = parseCredentials(flags.user);
  const { endpoints } = flags;
  const tls = readDialSecrets(flags, 'discovery-');
  return new V3TokenClient(flags.token, new Client({ endpoints, tls, user, roundsMax: 1 }));
}
