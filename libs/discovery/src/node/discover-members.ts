/**
 * Resolves the initial cluster from a discovery token or from DNS. This happens only while the
 * member has no data.
 */
import { lookup } from 'node:dns/promises';
import type { Probe } from '@conclave/base';
import { WaitLog, type OwnRegistration } from '@conclave/member';
import {
  type DynamicBootstrap,
  type InitialMember,
  type MemberSource,
  type NodeConfig,
  isLoopbackUrl,
  parseInitialCluster,
} from '@conclave/node';
import { SYSTEM_CLOCK } from '@conclave/process';
import type { ConfiguredMember, ConfiguredMembers } from '@conclave/recovery';
import { resolveSrv } from '@conclave/sockets';
import { holdsMember, memberId } from '@conclave/storage';
import {
  DiscoveryError,
  type TokenClient,
  type TokenState,
  joinCluster,
  registerIfNeeded,
  DiscoveryUnavailable,
  adviceFor,
} from '../client/join.js';
import { type SrvPorts, type SrvQuery, srvCluster } from '../client/srv-records.js';
import { type NamedUrls, abbreviateToken, registrationOf } from '../names.js';
import { parsePublishedCluster } from '../published-cluster.js';
import { combineSources } from './combine-sources.js';
import {
  type TokenBootstrap,
  commandOf,
  servicesOf,
  tokenAccess,
  tokenClient,
  usesToken,
} from './token-access.js';
import { type TokenAccess, registeredMembers, tokenCandidates } from './token-candidates.js';

const REPORT_MS = 1_000;

const DNS: SrvPorts = {
  resolveSrv: async (name) => {
    const records = await resolveSrv(name, { timeout: 5_000, tries: 3 });
    return records.map((record) => ({ target: record.name, port: record.port }));
  },
  lookup: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
};

/** Without `--auto-join`, discovery waits for all members, and is then not repeated, as in etcd. */
export function findMembers(
  config: NodeConfig,
  bootstrap: DynamicBootstrap,
  probe: Probe,
  isDryRun: boolean,
): MemberSource {
  if (usesToken(bootstrap)) checkReachable(config);
  if (config.autoJoin || isDryRun) return joinCandidates(config, bootstrap, probe, isDryRun);
  let found: ConfiguredMembers | null = null;
  const resolve = async (registration?: OwnRegistration): Promise<ConfiguredMembers> => {
    if (!found?.isComplete)
      found = await discoverInitialMembers(config, bootstrap, probe, registration);
    return found;
  };
  return { resolve, close() {} };
}

/** A registration at which the member does not listen would use up a place in the token. */
function checkReachable({ advertisePeerURLs, listenPeerURLs, dataDir }: NodeConfig): void {
  const listensLocally = listenPeerURLs.some(
    (url) => isLoopbackUrl(url) || /\/\/(0\.0\.0\.0|\[::\]|):/.test(url),
  );
  if (listensLocally || !advertisePeerURLs.every(isLoopbackUrl) || holdsMember(dataDir)) return;
  throw new Error(
    `this member would register the loopback URL ${advertisePeerURLs.join()} with discovery, but listens on ` +
      `${listenPeerURLs.join()}; set --initial-advertise-peer-urls to a URL that the other members can reach`,
  );
}

/** Like etcd, it waits while the discovery service is unavailable or some members have not registered. */
async function discoverInitialMembers(
  config: NodeConfig,
  bootstrap: DynamicBootstrap,
  probe: Probe,
  registration: OwnRegistration | undefined,
): Promise<ConfiguredMembers> {
  if (bootstrap.type === 'srv') return discoverBySrv(config, bootstrap, probe);
  // A token is only for a new cluster. A joining member can still find the cluster through DNS.
  if (config.initialClusterState !== 'new')
    return { members: config.initialCluster, isComplete: true };
  const members = await discoverByToken(config, bootstrap, probe, registration);
  return { members, isComplete: true, source: 'token' };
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
  return combineSources(
    servicesOf(bootstrap).map((one) => tokenSource(config, one, probe, isDryRun)),
  );
}

function tokenSource(
  config: NodeConfig,
  bootstrap: TokenBootstrap,
  probe: Probe,
  isDryRun: boolean,
): MemberSource {
  // A member with data needs no client.
  let client: TokenClient | null = null;
  const self = ownRegistration(config);
  const token = tokenAccess(bootstrap);
  let hasAdvised = false;
  const resolve = async (): Promise<ConfiguredMembers> => {
    try {
      // A member that may only join must not take the place of an initial member.
      const mayRegister = config.initialClusterState === 'new' && !isDryRun;
      client ??= tokenClient(bootstrap);
      const state = await (mayRegister ? registerIfNeeded(client, self) : client.read());
      const votersMax = Math.max(state.size, config.autoJoin?.growTo ?? 0);
      return { ...tokenCandidates(state, ownUrls(config), token), votersMax };
    } catch (error) {
      if (error instanceof DiscoveryError && !hasAdvised) {
        hasAdvised = true;
        logAdvice(error, config, probe);
      }
      const advice = error instanceof DiscoveryUnavailable && adviceFor(error).advice;
      throw advice ? new DiscoveryUnavailable(`${(error as Error).message}; ${advice}`) : error;
    }
  };
  return { resolve, close: () => client?.close() };
}

function ownRegistration(config: NodeConfig): { id: string; value: string } {
  const id = memberId(config.advertisePeerURLs, config.initialClusterToken).toString(16);
  return { id, value: registrationOf(config.name, config.advertisePeerURLs) };
}

function ownUrls({ name, advertisePeerURLs }: NodeConfig): NamedUrls {
  return { name, peerURLs: advertisePeerURLs };
}

async function discoverByToken(
  config: NodeConfig,
  bootstrap: TokenBootstrap,
  probe: Probe,
  registration: OwnRegistration | undefined,
): Promise<readonly ConfiguredMember[]> {
  const [client, token] = [tokenClient(bootstrap), tokenAccess(bootstrap)];
  const self = { ...ownRegistration(config), registration };
  probe.log('info', 'bootstrapping through discovery', {
    'discovery-token': abbreviateToken(config.initialClusterToken),
    'local-member-id': self.id,
  });
  const sleep = (ms: number): Promise<void> => new Promise((done) => setTimeout(done, ms));
  let state: TokenState | null = null;
  const waitLog = new WaitLog(SYSTEM_CLOCK, probe);
  const timer = setInterval(() => {
    const obstacle = state && tokenCandidates(state, ownUrls(config), token).obstacle;
    if (obstacle) waitLog.report('waiting for discovery', obstacle.reason, false, obstacle.advice);
  }, REPORT_MS);
  try {
    const registered = await joinCluster(client, self, {
      probe,
      sleep,
      observed: (s) => (state = s),
    });
    const text = registered.map(({ value }) => value).join();
    parseDiscoveredCluster(text);
    probe.log('info', 'discovered the cluster', { 'initial-cluster': text });
    return registeredMembers(registered, token);
  } catch (error) {
    if (error instanceof DiscoveryError) {
      logAdvice(error, config, probe);
      if (state !== null) logWayOut(state, ownUrls(config), token, probe);
    }
    throw new Error(`failed to join discovery cluster (${(error as Error).message})`, {
      cause: error,
    });
  } finally {
    clearInterval(timer);
    client.close();
  }
}

/** Logs the command with which a member that the token has rejected can still start. */
function logWayOut(state: TokenState, self: NamedUrls, token: TokenAccess, probe: Probe): void {
  const { isComplete, obstacle } = tokenCandidates(state, self, token);
  if (!isComplete && obstacle)
    return probe.log('warn', 'cannot bootstrap from the token', obstacle);
  // A member that has never started is published without a name.
  const registered = registeredMembers(state.members, token).find(({ name }) => name === self.name);
  const predecessor = parsePublishedCluster(state.publication)?.members.find(({ id, name }) =>
    name === '' ? BigInt(`0x${id}`) === registered?.id : name === self.name,
  );
  if (predecessor === undefined) return;
  const flags = ['--name', self.name, '--peer-urls', self.peerURLs.join()];
  const words = ['member', 'replace', predecessor.id, ...flags];
  probe.log('warn', 'the token already lists a member with this name', {
    advice: `if that member has lost its data, run \`${commandOf('conclavectl', words)}\` against the cluster, and start this member with the flags that it prints`,
  });
}

/** Logs advice for the error, with etcd's messages where etcd has them. */
function logAdvice(error: DiscoveryError, config: NodeConfig, probe: Probe): void {
  const token = { 'discovery-token': abbreviateToken(config.initialClusterToken) };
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
        "if the cluster exists, compare the token with the other members'; for a new cluster, " +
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
): Promise<ConfiguredMembers> {
  const isNew = config.initialClusterState === 'new';
  const query = { ...srvQuery(config, name), includeUnresolved: isNew };
  const { cluster, errors, isComplete } = await srvCluster(query, DNS);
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
  return { members, isComplete: isComplete || !isNew, source: 'dns' };
}

function parseDiscoveredCluster(text: string): InitialMember[] {
  const errors: string[] = [];
  const members = parseInitialCluster(text, errors);
  if (errors.length > 0)
    throw new Error(`discovery returned an invalid cluster ${text}: ${errors.join('; ')}`);
  return members;
}
