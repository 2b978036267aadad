/**
 * Resolves the initial cluster from a discovery token or from DNS. This happens only while the
 * member has no data.
 */
import { lookup } from 'node:dns/promises';
import { type Probe, hexId } from '@conclave/base';
import {
  type AssembledNode,
  type Bootstrap,
  type DynamicBootstrap,
  type InitialMember,
  type MemberSource,
  type NodeAttachment,
  type NodeConfig,
  type V3Discovery,
  parseInitialCluster,
} from '@conclave/node';
import type { ClusterMembership } from '../published-cluster.js';
import { DEFAULT_V2_CLIENT, V2TokenClient } from '../client/v2-client.js';
import { DiscoveryError, type TokenClient, joinCluster, registerIfNeeded } from '../client/join.js';
import { MembershipPublisher } from '../client/membership-publisher.js';
import { type SrvPorts, type SrvQuery, srvCluster } from '../client/srv-records.js';
import { V3TokenClient } from '../client/v3-client.js';
import { registrationOf } from '../names.js';
import { tokenMembers } from '../client/member-finder.js';
import type { ConfiguredMembers } from '@conclave/member';
import { clusterId, memberId } from '@conclave/storage';
import { readDialSecrets } from '@conclave/process';
import { resolveSrv } from '@conclave/sockets';
import { Client } from '@conclave/sdk';
import type { Replica } from '@conclave/replica';

const DNS: SrvPorts = {
  resolveSrv: async (name) => {
    const records = await resolveSrv(name, { timeout: 5_000, tries: 3 });
    return records.map((record) => ({ target: record.name, port: record.port }));
  },
  lookup: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
};

/** Without `--auto-join`, discovery waits for all members, as in etcd. */
export function findMembers(
  config: NodeConfig,
  bootstrap: DynamicBootstrap,
  probe: Probe,
  isDryRun: boolean,
): MemberSource {
  if (config.autoJoin || isDryRun) return joinCandidates(config, bootstrap, probe, isDryRun);
  const resolve = async () => ({
    members: await discoverInitialMembers(config, probe),
    isComplete: true,
  });
  return { resolve, close() {} };
}

/**
 * Returns the initial members. Like etcd, it waits indefinitely while the discovery service is
 * unavailable or some members have not registered.
 */
async function discoverInitialMembers(
  config: NodeConfig,
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const { bootstrap } = config;
  if (bootstrap.type === 'srv') return discoverBySrv(config, bootstrap, probe);
  // A token is only for a new cluster. A joining member can still find the cluster through DNS.
  if (!usesToken(bootstrap) || config.initialClusterState !== 'new') return config.initialCluster;
  return discoverByToken(config, tokenClient(bootstrap), probe);
}

/**
 * Finds the members that `--auto-join` contacts: those that the leader last published to the token, or else
 * the initial cluster. It never waits for other members, and a token that was already used is not an error.
 */
function joinCandidates(
  config: NodeConfig,
  bootstrap: DynamicBootstrap,
  probe: Probe,
  isDryRun: boolean,
): MemberSource {
  if (bootstrap.type === 'srv') {
    return { resolve: () => srvCandidates(config, bootstrap), close() {} };
  }
  // A member with data needs no client.
  let client: TokenClient | null = null;
  const self = ownRegistration(config);
  let hasAdvised = false;
  const resolve = async (): Promise<ConfiguredMembers> => {
    try {
      // A member that may only join must not take the place of an initial member.
      const mayRegister = config.initialClusterState === 'new' && !isDryRun;
      client ??= tokenClient(bootstrap);
      const state = await (mayRegister ? registerIfNeeded(client, self) : client.read());
      const { members, clusterId } = tokenMembers(state);
      const exists = state.publication !== null;
      // If the publication is unreadable, the registrations may be outdated.
      const isComplete = exists ? clusterId !== null : state.members.length >= state.size;
      return { members, isComplete, source: 'token', publishedId: clusterId };
    } catch (error) {
      if (error instanceof DiscoveryError && !hasAdvised) {
        hasAdvised = true;
        logAdvice(error, config, probe);
      }
      throw error;
    }
  };
  return { resolve, close: () => client?.close() };
}

function ownRegistration(config: NodeConfig): { id: string; value: string } {
  const id = memberId(config.advertisePeerURLs, config.initialClusterToken).toString(16);
  return { id, value: registrationOf(config.name, config.advertisePeerURLs) };
}

async function discoverByToken(
  config: NodeConfig,
  client: TokenClient,
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const { id, value } = ownRegistration(config);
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
    'to join a running cluster, use --auto-join, or run `conclavectl member add` and start with --initial-cluster-state existing';
  probe.log('warn', text, { advice });
}

type SrvName = Pick<SrvQuery, 'domain' | 'serviceName'>;

function srvQuery(config: NodeConfig, { domain, serviceName }: SrvName): SrvQuery {
  return { domain, serviceName, ownName: config.name, ownPeerURLs: config.advertisePeerURLs };
}

/** Includes targets that do not resolve, because omitting a member could start a second cluster. */
async function srvCandidates(config: NodeConfig, name: SrvName): Promise<ConfiguredMembers> {
  const query = { ...srvQuery(config, name), includeUnresolved: true };
  const { cluster, errors, isComplete } = await srvCluster(query, DNS);
  if (cluster === '') throw new Error(errors.join('; ') || 'no SRV records');
  return { members: parseDiscoveredCluster(cluster), isComplete, source: 'dns' };
}

async function discoverBySrv(
  config: NodeConfig,
  name: SrvName,
  probe: Probe,
): Promise<readonly InitialMember[]> {
  const { cluster, errors } = await srvCluster(srvQuery(config, name), DNS);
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

export type TokenBootstrap = Extract<Bootstrap, { readonly type: 'v2' | 'v3' }>;

function usesToken(bootstrap: Bootstrap): bootstrap is TokenBootstrap {
  return bootstrap.type === 'v2' || bootstrap.type === 'v3';
}

/** Throws if a TLS file cannot be used. */
function tokenClient(bootstrap: TokenBootstrap): TokenClient {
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

const READ_TIMEOUT_MS = 5_000;

/** If the member has a discovery token, the leader publishes the membership to it. */
export function attachPublisher({
  config: { bootstrap },
  member,
  telemetry,
}: AssembledNode): NodeAttachment {
  if (!usesToken(bootstrap)) return {};
  let publisher: MembershipPublisher | null = null;
  return {
    serving: () => void (publisher = startPublisher(bootstrap, member.replica, telemetry)),
    beginShutdown: () => publisher?.close(),
  };
}

function startPublisher(
  bootstrap: TokenBootstrap,
  replica: Replica,
  probe: Probe,
): MembershipPublisher {
  return new MembershipPublisher({
    clock: replica.clock,
    probe,
    connect: () => tokenClient(bootstrap),
    leadership: () =>
      replica.isLeader
        ? {
            term: replica.term,
            origin: replica.machine.lineage.origin,
            members: replica.machine.members,
          }
        : null,
    leaderlessMembership: () => {
      // A member that has never run in its cluster, or has been removed, does not speak for it.
      const self = replica.machine.members.find(({ id }) => id === replica.memberId);
      const hasRun = self !== undefined && self.clientURLs.length > 0;
      return hasRun && replica.leaderId === 0n ? membershipOf(replica) : null;
    },
    readMembership: () =>
      new Promise((resolve) => {
        replica.linearizableRead(READ_TIMEOUT_MS, (failure) => {
          resolve(failure === null ? membershipOf(replica) : null);
        });
      }),
    clusterIdOf: (ids) => hexId(clusterId(ids.map((id) => BigInt(`0x${id}`)))),
  });
}

function membershipOf(replica: Replica): ClusterMembership {
  const members = replica.machine.members.map((member) => ({
    id: hexId(member.id),
    name: member.name,
    peerURLs: member.peerURLs,
    clientURLs: member.clientURLs,
    isLearner: member.isLearner,
    incarnation: hexId(member.incarnation),
  }));
  const origin = replica.machine.lineage.origin.toString(16);
  return { clusterId: hexId(replica.clusterId), origin, members };
}
