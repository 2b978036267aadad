/**
 * Determines the member's identity from its flags, its data directory and the running members, and
 * opens its data.
 */
import { randomBytes } from 'node:crypto';
import * as path from 'node:path';
import type { Tls } from '@conclave/sockets';
import { ConclaveError, type Probe, type Scheduler, shellWord } from '@conclave/base';
import {
  type InitialLog,
  type MemberIdentity,
  JOINING_LOG,
  type KnownPeer,
  type OpenedMember,
  type UnusableData,
  markUnusable,
  newClusterLog,
  readUnusable,
  resolveInitialMembers,
  openMember as openData,
  detectSwappedDirectory,
} from '@conclave/member';
import { type MemberRecord, featureTooLow } from '@conclave/statemachine';
import { MemberDirectory, clusterId, holdsEtcd, holdsMember, memberId } from '@conclave/storage';
import { convertRestoredDirectory } from '@conclave/migration';
import { checkNewCluster } from './check-new-cluster.js';
import { discoverInitialMembers } from './discover-members.js';
import { forcePorts, isForcing, mayForce } from './force-new-cluster.js';
import type { InitialMember } from '../config/bootstrap-config.js';
import type { NodeConfig } from '../config/node-config.js';
import { type JoinClusterPorts, type JoinedDirectory, joinCluster } from './join-cluster.js';
import { fetchCluster } from '../peers/peer-http.js';
import { findByPeerUrls } from './peer-url-match.js';
import { recoverMixedDirectory } from './recover-mixed-directory.js';
import { restoreMember } from './restore-from.js';
import { DEFAULT_FLAGS } from '../config/flag-table.js';

export interface OpenedNode extends OpenedMember {
  readonly home: MemberDirectory;
  /** The members that are known before the log is applied. Empty after a restart. */
  readonly known: readonly KnownPeer[];
  /** The initial cluster, from the flags or from discovery. */
  readonly initialMembers: readonly InitialMember[];
  /**
   * The peer URLs of the other initial members, which can be queried for the current membership.
   */
  readonly seeds: readonly string[];
}

export interface OpenPorts extends JoinClusterPorts {
  readonly scheduler: Scheduler;
}

interface BootstrapPlan {
  readonly identity: MemberIdentity;
  readonly initialLog: InitialLog;
  readonly known: readonly KnownPeer[];
}

/**
 * Opens or creates the data directory. Errors have a one-line message for the operator. `unusable`
 * is the reason why an earlier attempt with `--auto-join` failed.
 */
export async function openMember(
  given: NodeConfig,
  ports: OpenPorts,
  unusable: UnusableData | null = null,
): Promise<OpenedNode> {
  const { autoJoin } = given;
  const open = (): Promise<MemberDirectory> => openDirectory(given, ports);
  if (autoJoin !== null && unusable !== null) {
    const start = { type: 'unusable', data: unusable, open } as const;
    return openJoined(await joinCluster(given, autoJoin, start, ports), given, ports);
  }
  await convertOrRejectEtcdData(given, ports.probe);
  if (!holdsMember(given.dataDir)) await checkAdvertised(given);
  const home = await open();
  const marked = readUnusable(home.joinFile);
  // Without `--auto-join`, or by forcing, the operator has chosen to use the data.
  const mayJoin = autoJoin !== null && !isForcing(given);
  if (mayJoin && home.identity === null) {
    const start = { type: 'empty', home } as const;
    return openJoined(await joinCluster(given, autoJoin, start, ports), given, ports);
  }
  if (mayJoin && marked !== null) {
    await home.close();
    throw new ConclaveError(marked.cause, marked.message);
  }
  const opened = await openAsConfigured(home, given, ports).catch(async (error: unknown) => {
    await home.close();
    throw error;
  });
  if (marked !== null) markUnusable(home.joinFile, null);
  return opened;
}

/** Closes a member that was opened but never assembled. */
export async function closeUnusedMember({ log, engine, home }: OpenedNode): Promise<void> {
  await new Promise((done) => log.close(done));
  await new Promise((done) => engine.close(done));
  await home.close();
}

async function openDirectory(
  config: NodeConfig,
  { probe, peerTls }: OpenPorts,
): Promise<MemberDirectory> {
  const home = await MemberDirectory.open(
    config.dataDir,
    config.walDir,
    { memoryBytes: config.memory.engineBytes },
    (directory) =>
      recoverMixedDirectory(
        directory,
        (urls) => mayForce(config, directory.identity, urls, peerTls),
        probe,
      ),
  );
  for (const warning of home.warnings) probe.log('warn', warning);
  return home;
}

async function openJoined(
  { home, plan, configured, close }: JoinedDirectory,
  config: NodeConfig,
  ports: OpenPorts,
): Promise<OpenedNode> {
  const member = await openNewMember(home, plan, plan.restorePoint, config, ports).catch(
    (error: Error) => {
      // This is not damaged data that could be replaced, so the error code is dropped.
      throw new Error(error.message, { cause: error });
    },
  );
  close();
  const seeds = seedsOf(configured, config.name);
  return { ...member, home, known: plan.known, initialMembers: configured, seeds };
}

function seedsOf(members: readonly InitialMember[], ownName: string): string[] {
  return members.filter(({ name }) => name !== ownName).flatMap(({ peerURLs }) => peerURLs);
}

/** Opens existing data, or follows the bootstrap flags as etcd does. */
async function openAsConfigured(
  home: MemberDirectory,
  given: NodeConfig,
  ports: OpenPorts,
): Promise<OpenedNode> {
  const { identity } = home;
  if (identity === null && given.forceNewCluster) {
    throw new ConclaveError(
      'missing',
      `--force-new-cluster requires existing member data, but ${home.path} has none; ` +
        'set --data-dir to the directory of a surviving member, or omit the flag to start an empty cluster',
    );
  }
  const initialMembers =
    identity === null ? await discoverInitialMembers(given, ports.probe) : given.initialCluster;
  const config = { ...given, initialCluster: initialMembers };
  if (isForcing(given)) rejectSwappedDirectory(home, config, []);
  const plan = identity === null ? await planBootstrap(config, ports) : null;
  const member =
    plan === null
      ? await openMemberData(home, null, config, ports)
      : await openNewMember(home, plan, await checkNewCluster(config, ports), config, ports);
  if (plan === null) rejectSwappedDirectory(home, config, member.machine.members);
  const seeds = seedsOf(initialMembers, config.name);
  return { ...member, home, known: plan?.known ?? [], initialMembers, seeds };
}

async function openNewMember(
  home: MemberDirectory,
  plan: BootstrapPlan,
  restorePoint: string | null,
  config: NodeConfig,
  ports: OpenPorts,
): Promise<OpenedMember> {
  if (restorePoint === null) {
    if (config.restore !== null && plan.initialLog !== JOINING_LOG) {
      ports.probe.log('warn', 'there is no backup to restore; starting an empty cluster');
    }
    return openMemberData(home, plan, config, ports);
  }
  if (config.restore === null) {
    throw new Error('the other members start from a backup; set the same --restore-from');
  }
  await restoreMember(config.restore, restorePoint, home, plan, ports.probe);
  return openMemberData(home, null, config, ports);
}

function openMemberData(
  home: MemberDirectory,
  plan: BootstrapPlan | null,
  config: NodeConfig,
  ports: OpenPorts,
): Promise<OpenedMember> {
  const options = {
    logSegmentBytes: config.logSegmentBytes,
    store: {
      compactionBatchRows: config.compactionBatchLimit,
      cacheBytesMax: config.memory.storeCacheBytes,
      spareBytes: config.memory.spareBytes,
      responseBytesMax: config.memory.responseBytes,
    },
    featureSupported: ports.featureSupported,
    ...(config.auth.token.type === 'simple' ? { tokenTtlMs: config.auth.token.ttlMs } : {}),
    forceNewCluster: config.forceNewCluster,
    skipEntry: config.skipEntry,
  };
  return new Promise((resolve, reject) => {
    const force = forcePorts(config, ports.peerTls);
    openData(home, plan, options, { ...ports, force }, (failure, member) => {
      if (member === null) reject(failure);
      else resolve(member);
    });
  });
}

/**
 * Checks that `--initial-cluster` and `--initial-advertise-peer-urls` give this member the same
 * addresses.
 */
async function checkAdvertised(config: NodeConfig): Promise<void> {
  const { name, advertisePeerURLs: advertised } = config;
  const self = config.initialCluster.find((m) => m.name === name);
  if (self === undefined || (await findByPeerUrls(advertised, [self])) !== undefined) return;
  const missing = self.peerURLs.filter((url) => !advertised.includes(url));
  throw new Error(
    missing.length > 0
      ? `--initial-cluster has ${name}=${missing.join(',')} but missing from ` +
          `--initial-advertise-peer-urls=${advertised.join(',')}`
      : `--initial-advertise-peer-urls has ${advertised.join(',')} but missing from ` +
          `--initial-cluster=${name}=${self.peerURLs.join(',')}`,
  );
}

function rejectSwappedDirectory(
  home: MemberDirectory,
  config: NodeConfig,
  members: readonly MemberRecord[],
): void {
  const { identity } = home;
  if (identity === null) return;
  const idOf = memberIdFunction(config);
  const expected = detectSwappedDirectory(identity, config, members, idOf);
  if (expected === null) return;
  home.expect(clusterId(resolveInitialMembers(config, idOf).map((m) => m.id)), expected);
}

function memberIdFunction({
  initialClusterToken,
}: NodeConfig): (peerURLs: readonly string[]) => bigint {
  return (peerURLs) => memberId(peerURLs, initialClusterToken);
}

async function planBootstrap(
  config: NodeConfig,
  { featureSupported, peerTls: tls }: OpenPorts,
): Promise<BootstrapPlan> {
  const incarnation = randomBytes(8).readBigUInt64BE() | 1n;
  if (config.initialClusterState === 'existing') {
    const { known, ...ids } = await join(config, featureSupported, tls);
    return { identity: { ...ids, incarnation }, initialLog: JOINING_LOG, known };
  }
  const initialMembers = resolveInitialMembers(config, memberIdFunction(config));
  const self = initialMembers.find((m) => m.name === config.name);
  if (!self) throw new Error(`couldn't find local name "${config.name}"`);
  const ids = { clusterId: clusterId(initialMembers.map((m) => m.id)), memberId: self.id };
  const identity = { ...ids, incarnation };
  return { identity, initialLog: newClusterLog(initialMembers), known: initialMembers };
}

/**
 * Fetches the membership from the running members. MemberAdd has already created this member's
 * entry.
 */
async function join(
  config: NodeConfig,
  featureSupported: number,
  tls: Tls | null,
): Promise<Omit<MemberIdentity, 'incarnation'> & { known: readonly KnownPeer[] }> {
  const others = config.initialCluster.filter((m) => m.name !== config.name);
  if (others.length === 0) {
    throw new Error(
      'cannot fetch cluster info from peer urls: --initial-cluster lists no other member; ' +
        'list every member shown by `conclavectl member list`',
    );
  }
  const remote = await fetchCluster(
    others.flatMap((m) => m.peerURLs),
    tls,
  );
  const { members, feature } = remote;
  if (feature > featureSupported) throw new Error(featureTooLow(feature, featureSupported));
  if (members.length !== config.initialCluster.length) {
    throw new Error(
      'error validating peerURLs from the other members: member count is unequal ' +
        `(--initial-cluster lists ${config.initialCluster.length}, the cluster has ` +
        `${members.length}): add this member with \`conclavectl member add\`, then use the --initial-cluster value that it prints`,
    );
  }
  const own = [...config.advertisePeerURLs].sort().join();
  const self = await findByPeerUrls(config.advertisePeerURLs, members);
  if (!self)
    throw new Error(
      `no member of the cluster has the peer URLs ${own}; --initial-advertise-peer-urls must match the URLs given to \`conclavectl member add\``,
    );
  return { clusterId: remote.clusterId, memberId: self.id, known: members };
}

type MigrationFlags = Pick<
  NodeConfig,
  'dataDir' | 'walDir' | 'name' | 'initialCluster' | 'initialClusterToken' | 'advertisePeerURLs'
>;

const DEFAULT_URL = DEFAULT_FLAGS.text('initial-advertise-peer-urls');

/**
 * Handles etcd's files in the data directory at start-up. A directory made by `etcdutl snapshot restore` is
 * converted. One that etcd has run on is rejected: members stop at different indexes, so all new members
 * must be created from the same directory.
 */
async function convertOrRejectEtcdData(config: MigrationFlags, probe: Probe): Promise<void> {
  const conversion = await convertRestoredDirectory(config, () =>
    probe.log('info', 'converting a data directory restored by etcdutl', {
      'data-dir': config.dataDir,
    }),
  );
  if (conversion !== null) {
    const { revision, keys, retained } = conversion;
    probe.log('info', 'converted a data directory restored by etcdutl', {
      revision,
      keys,
      advice: `etcd's files were moved to ${retained}; delete them when they are no longer needed`,
    });
  }
  if (!holdsEtcd(config.dataDir)) return;
  const walDir = config.walDir === null ? '' : ' and without --wal-dir';
  throw new ConclaveError(
    'foreign',
    `data directory ${config.dataDir} contains etcd data; to convert a copy of it, run ` +
      `\`${migrateCommand(config)}\`, then start with --data-dir ${shellWord(convertedDataDir(config))}${walDir}`,
  );
}

/** Returns the command, quoted for a shell. Flags that have their default value are omitted. */
export function migrateCommand(config: MigrationFlags): string {
  const { dataDir, walDir, name, initialCluster, initialClusterToken, advertisePeerURLs } = config;
  const cluster = initialCluster.flatMap((m) => m.peerURLs.map((url) => `${m.name}=${url}`)).join();
  const flags: readonly (readonly [flag: string, value: string, fallback: string])[] = [
    ['from-data-dir', path.resolve(dataDir), ''],
    ['wal-dir', walDir === null ? '' : path.resolve(walDir), ''],
    ['data-dir', convertedDataDir(config), ''],
    ['name', name, DEFAULT_FLAGS.text('name')],
    ['initial-cluster', cluster, `${name}=${DEFAULT_URL}`],
    ['initial-cluster-token', initialClusterToken, DEFAULT_FLAGS.text('initial-cluster-token')],
    ['initial-advertise-peer-urls', advertisePeerURLs.join(), DEFAULT_URL],
  ];
  const given = flags.filter(([, value, fallback]) => value !== fallback);
  const words = given.map(([flag, value]) => `--${flag} ${shellWord(value)}`);
  return `conclavectl migrate ${words.join(' ')}`;
}

function convertedDataDir({ dataDir }: MigrationFlags): string {
  return `${path.resolve(dataDir)}.conclave`;
}
