/** Stores the registry in a Conclave or etcd cluster (`--backend`). */
import type { Probe } from '@conclave/base';
import { ClusterStore, type StoreLimits } from '@conclave/discovery';
import { SYSTEM_CLOCK, parseCredentials, readDialSecrets } from '@conclave/process';
import { Client } from '@conclave/sdk';
import type { DiscoveryConfig } from './config.js';

/** Throws if a TLS file cannot be used. The cluster does not have to be available yet. */
export function openBackend(
  config: DiscoveryConfig,
  limits: StoreLimits,
  probe: Probe,
): ClusterStore {
  const user = parseCredentials(config.backendUser);
  const tls = readDialSecrets(config.backendFiles, 'backend-');
  const client = new Client({ endpoints: config.backend, tls, user, roundsMax: 1 });
  return new ClusterStore(config.backendPrefix, limits, { client, clock: SYSTEM_CLOCK, probe });
}
