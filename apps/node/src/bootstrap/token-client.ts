import {
  DEFAULT_V2_CLIENT,
  type TokenClient,
  V2TokenClient,
  V3TokenClient,
} from '@conclave/discovery';
import { readDialSecrets } from '@conclave/process';
import { Client } from '@conclave/sdk';
import type { Bootstrap, V3Discovery } from '../config/bootstrap-config.js';

export type TokenBootstrap = Extract<Bootstrap, { readonly type: 'v2' | 'v3' }>;

export function usesToken(bootstrap: Bootstrap): bootstrap is TokenBootstrap {
  return bootstrap.type === 'v2' || bootstrap.type === 'v3';
}

/** Throws if a TLS file cannot be used. */
export function tokenClient(bootstrap: TokenBootstrap): TokenClient {
  if (bootstrap.type === 'v3') return v3Client(bootstrap);
  return new V2TokenClient({ ...DEFAULT_V2_CLIENT, url: bootstrap.url, proxy: bootstrap.proxy });
}

function v3Client(discovery: V3Discovery): TokenClient {
  const secrets = readDialSecrets(discovery, 'discovery-');
  const client = new Client({
    endpoints: discovery.endpoints,
    dialTimeoutMs: discovery.dialTimeoutMs,
    timeoutMs: discovery.requestTimeoutMs,
    pingIntervalMs: discovery.keepaliveMs,
    tls: { ...secrets, rejectUnauthorized: !discovery.skipVerify },
    user: discovery.user,
    roundsMax: 1,
  });
  return new V3TokenClient(discovery.token, client);
}
