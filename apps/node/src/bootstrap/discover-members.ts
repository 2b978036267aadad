/**
 * Resolves the initial cluster from a discovery token or from DNS. This happens only while the
 * member has no data.
 */
import { Resolver, lookup } from 'node:dns/promises';
import type { Probe } from '@conclave/base';
import {
  DEFAULT_V2_CLIENT,
  DiscoveryError,
  type SrvPorts,
  type TokenClient,
  V2TokenClient,
  V3TokenClient,
  joinCluster,
  registrationOf,
  srvCluster,
} from '@conclave/discovery';
import { readDialSecrets } from '@conclave/process';
import { Client } from '@conclave/sdk';
import type { V3Discovery } from '../config/bootstrap-config.js';
import { type InitialMember, parseInitialCluster } from '../config/initial-cluster.js';
import type { NodeConfig } from '../config/node-config.js';
import { memberId } from '@conclave/storage';

const DNS: SrvPorts = {
  resolveSrv: async (name) => {
    const records = await new Resolver({ timeout: 5_000, tries: 3 }).resolveSrv(name);
    return records.map((record) => ({ target: record.name, port: record.port }));
  },
  lookup: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
};

/**
 * Returns the initial members. Like etcd, it waits indefinitely while the discovery service is
 * unavailable or some members have not registered.
 */
export async function discoverInitialMembers(
  config: NodeConfig,
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const { bootstrap } = config;
  // A token is only for a new cluster. A joining member can still find the cluster through DNS.
  const usesToken = config.initialClusterState === 'new';
  switch (bootstrap.type) {
    case 'static':
      return config.initialCluster;
    case 'srv':
      return discoverBySrv(config, bootstrap, probe);
    case 'v2': {
      if (!usesToken) return config.initialCluster;
      const { url, proxy } = bootstrap;
      return discoverByToken(
        config,
        new V2TokenClient({ ...DEFAULT_V2_CLIENT, url, proxy }),
        probe,
      );
    }
    case 'v3':
      if (!usesToken) return config.initialCluster;
      return discoverByToken(config, v3Client(bootstrap), probe);
  }
}

async function discoverByToken(
  config: NodeConfig,
  client: TokenClient,
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const id = memberId(config.advertisePeerURLs, config.initialClusterToken).toString(16);
  const value = registrationOf(config.name, config.advertisePeerURLs);
  probe.log('info', 'bootstrapping through discovery', {
    'discovery-token': config.initialClusterToken,
    'local-member-id': id,
  });
  const sleep = (ms: number): Promise<void> => new Promise((done) => setTimeout(done, ms));
  try {
    const text = await joinCluster(client, { id, value }, { probe, sleep });
    const members = parseDiscoveredCluster(text);
    probe.log('info', 'discovered the cluster', { 'initial-cluster': text });
    return members;
  } catch (error) {
    if (error instanceof DiscoveryError) logAdvice(error, config, probe);
    throw new Error(`failed to join discovery cluster (${(error as Error).message})`, {
      cause: error,
    });
  } finally {
    client.close();
  }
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
    'to join a running cluster, run `conclavectl member add`, then start with --initial-cluster-state existing';
  probe.log('warn', text, { advice });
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
  if (!members.some((member) => member.name === config.name)) {
    const text = `cannot find local etcd member "${config.name}" in SRV records`;
    throw new Error(`error setting up initial cluster: ${text}`);
  }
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
