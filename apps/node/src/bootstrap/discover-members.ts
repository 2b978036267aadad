/**
 * Resolves the initial cluster from a discovery token or from DNS. This happens only while the
 * member has no data.
 */
import { Resolver, lookup } from 'node:dns/promises';
import type { Probe } from '@conclave/base';
import {
  DiscoveryError,
  type SrvPorts,
  type TokenClient,
  joinCluster,
  readToken,
  registrationOf,
  srvCluster,
  tokenMembers,
} from '@conclave/discovery';
import { memberId } from '@conclave/storage';
import { type InitialMember, parseInitialCluster } from '../config/initial-cluster.js';
import type { NodeConfig } from '../config/node-config.js';
import { tokenClient, usesToken } from './token-client.js';

export interface DiscoveredCluster {
  /**
   * The initial cluster or, if `exists`, members that can be queried for the current membership. A
   * member that was added but has never started has an empty name.
   */
  readonly members: readonly InitialMember[];
  /**
   * True if this member must not bootstrap: a leader has published to the token, or the initial
   * cluster does not include this member. False is no proof that there is no cluster.
   */
  readonly exists: boolean;
  /** The cluster ID that the leader published, or null. */
  readonly clusterId: bigint | null;
}

const DNS: SrvPorts = {
  resolveSrv: async (name) => {
    const records = await new Resolver({ timeout: 5_000, tries: 3 }).resolveSrv(name);
    return records.map((record) => ({ target: record.name, port: record.port }));
  },
  lookup: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
};

const sleep = (ms: number): Promise<void> => new Promise((done) => setTimeout(done, ms));

/**
 * Returns the initial members. Like etcd, it waits indefinitely while the discovery service is
 * unavailable or some members have not registered.
 */
export async function discoverInitialMembers(
  config: NodeConfig,
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const { bootstrap } = config;
  if (bootstrap.type === 'srv') {
    const { members, exists } = await discoverCluster(config, probe);
    if (!exists) return members;
    const text = `cannot find local etcd member "${config.name}" in SRV records`;
    throw new Error(`error setting up initial cluster: ${text}`);
  }
  // A token is only for a new cluster. A joining member can still find the cluster through DNS.
  if (!usesToken(bootstrap) || config.initialClusterState !== 'new') return config.initialCluster;
  return withToken(tokenClient(bootstrap), config, probe, (client) =>
    registerAndWait(client, config, probe),
  );
}

/**
 * For `--auto-join`. It waits like `discoverInitialMembers`, but a token that has already been used
 * is not an error.
 */
export async function discoverCluster(
  config: NodeConfig,
  probe: Probe,
): Promise<DiscoveredCluster> {
  const { bootstrap } = config;
  if (bootstrap.type === 'static') {
    return { members: config.initialCluster, exists: false, clusterId: null };
  }
  if (bootstrap.type === 'srv') {
    const members = await discoverBySrv(config, bootstrap, probe);
    return { members, exists: !members.some(({ name }) => name === config.name), clusterId: null };
  }
  return withToken(tokenClient(bootstrap), config, probe, async (client) => {
    let state = await readToken(client, { probe, sleep });
    if (state.publication === null && state.members.length < state.size) {
      try {
        const members = await registerAndWait(client, config, probe);
        return { members, exists: false, clusterId: null };
      } catch (error) {
        const code = error instanceof DiscoveryError ? error.code : null;
        if (code !== 'full' && code !== 'duplicate-id') throw error;
        state = await readToken(client, { probe, sleep });
        if (state.publication === null && state.members.length < state.size) throw error;
      }
    }
    const { id, value } = ownRegistration(config);
    const initial = state.members.slice(0, state.size);
    if (state.publication === null && initial.some((m) => m.id === id && m.value === value)) {
      const members = parseDiscoveredCluster(initial.map((m) => m.value).join(','));
      return { members, exists: false, clusterId: null };
    }
    return { ...tokenMembers(state), exists: true };
  });
}

/**
 * Reads the membership that the leader published, in one attempt. Resolves to null if there is no
 * token or no publication, or if the service is unavailable.
 */
export async function readPublishedCluster({
  bootstrap,
}: NodeConfig): Promise<DiscoveredCluster | null> {
  if (!usesToken(bootstrap)) return null;
  let client: TokenClient | null = null;
  try {
    client = tokenClient(bootstrap);
    const state = await client.read();
    return state.publication === null ? null : { ...tokenMembers(state), exists: true };
  } catch {
    return null;
  } finally {
    client?.close();
  }
}

/** Closes `client` afterwards, and reports errors as etcd does. */
async function withToken<T>(
  client: TokenClient,
  config: NodeConfig,
  probe: Probe,
  use: (client: TokenClient) => Promise<T>,
): Promise<T> {
  try {
    return await use(client);
  } catch (error) {
    if (error instanceof DiscoveryError) logAdvice(error, config, probe);
    throw new Error(`failed to join discovery cluster (${(error as Error).message})`, {
      cause: error,
    });
  } finally {
    client.close();
  }
}

async function registerAndWait(
  client: TokenClient,
  config: NodeConfig,
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const self = ownRegistration(config);
  probe.log('info', 'bootstrapping through discovery', {
    'discovery-token': config.initialClusterToken,
    'local-member-id': self.id,
  });
  const text = await joinCluster(client, self, { probe, sleep });
  const members = parseDiscoveredCluster(text);
  probe.log('info', 'discovered the cluster', { 'initial-cluster': text });
  return members;
}

function ownRegistration(config: NodeConfig): { id: string; value: string } {
  const id = memberId(config.advertisePeerURLs, config.initialClusterToken).toString(16);
  return { id, value: registrationOf(config.name, config.advertisePeerURLs) };
}

/** Logs advice for the error, with etcd's messages where etcd has them. */
function logAdvice(error: DiscoveryError, config: NodeConfig, probe: Probe): void {
  const token = { 'discovery-token': config.initialClusterToken };
  if (error.code === 'duplicate-id') {
    probe.log('warn', 'member has been registered with discovery service', {
      name: config.name,
      ...token,
    });
    probe.log('warn', 'but could not find valid cluster configuration', {
      'data-dir': config.dataDir,
    });
    probe.log('warn', 'check data dir if previous bootstrap succeeded');
    probe.log('warn', 'or use a new discovery token if previous bootstrap failed');
    return;
  }
  if (error.code === 'size-not-found') {
    probe.log('warn', 'failed to bootstrap; discovery token not found', {
      ...token,
      advice:
        'create a token with GET /new?size=N on the discovery service and pass the returned URL to every ' +
        'member; for v3 discovery, set the key /_etcd/registry/TOKEN/_config/size to the cluster size',
    });
    return;
  }
  if (error.code === 'duplicate-name') {
    probe.log('warn', 'member with duplicated name has already been registered', token);
  } else if (error.code === 'full') {
    const fields = { ...token, error: error.message };
    probe.log('warn', 'failed to bootstrap; discovery token was already used', fields);
  } else return;
  const text = 'do not reuse discovery token; generate a new one to bootstrap a cluster';
  const advice =
    'to join a running cluster, use --auto-join, or run `conclavectl member add` and start with --initial-cluster-state existing';
  probe.log('warn', text, { advice });
}

async function discoverBySrv(
  config: NodeConfig,
  { domain, serviceName }: { domain: string; serviceName: string },
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const query = {
    domain,
    serviceName,
    ownName: config.name,
    ownPeerURLs: config.advertisePeerURLs,
  };
  const { cluster, errors } = await srvCluster(query, DNS);
  if (errors.length > 0) {
    probe.log('warn', 'failed to resolve during SRV discovery', { error: errors.join('; ') });
  }
  if (cluster === '') {
    throw new Error(`error setting up initial cluster: ${errors.join('; ') || 'no SRV records'}`);
  }
  const members = parseDiscoveredCluster(cluster);
  probe.log('info', 'got bootstrap from DNS', { 'initial-cluster': cluster });
  return members;
}

function parseDiscoveredCluster(text: string): InitialMember[] {
  const errors: string[] = [];
  const members = parseInitialCluster(text, errors);
  if (errors.length > 0)
    throw new Error(`discovery returned an invalid cluster ${text}: ${errors.join('; ')}`);
  return members;
}
