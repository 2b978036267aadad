/** Connects the start-up loop of `@conclave/member` to the flags, the data directory and the network. */
import { randomBytes } from 'node:crypto';
import * as path from 'node:path';
import {
  type KnownPeer,
  type OpenedMember,
  type Plan,
  type StartFlags,
  type StartedMember,
  Startup,
  type StartupPorts,
  type UnusableData,
} from '@conclave/member';
import { SYSTEM_CLOCK } from '@conclave/process';
import { type MemberDirectory, clusterId, holdsMember, memberId } from '@conclave/storage';
import type { InitialMember } from '../config/bootstrap-config.js';
import { DEFAULT_FLAGS } from '../config/flag-table.js';
import type { NodeConfig } from '../config/node-config.js';
import type { StartContext } from '../start-context.js';
import { joinTransport } from '../peers/join-http.js';
import { queryPeer } from '../peers/peer-http.js';
import { readBackupEnd, readBackups, restoreFlags } from './backups.js';
import { DataDirectory } from './data-directory.js';
import { discoverInitialMembers, joinCandidates } from './discover-members.js';
import { findByPeerUrls } from './peer-url-match.js';
import { asPromise, settle } from './settle.js';
import { serveWhileWaiting } from './waiting-server.js';

export interface OpenedNode extends OpenedMember {
  readonly home: MemberDirectory;
  /** The members that are known before the log is applied. Empty after a restart. */
  readonly known: readonly KnownPeer[];
  /** The initial cluster, from the flags or from discovery. */
  readonly initialMembers: readonly InitialMember[];
}

/**
 * Opens or creates the data directory. Errors have a one-line message for the operator. `abandoned`
 * is set if the previous member in this process has stopped using its data.
 */
export function startMember(
  context: StartContext,
  abandoned: UnusableData | null,
): Promise<OpenedNode> {
  return withStartup(context, false, async (startup, disk) => {
    const { opened, known } = await asPromise<StartedMember>((done) =>
      startup.start(abandoned, done),
    );
    return { ...opened, home: disk.home, known, initialMembers: startup.configured };
  });
}

/** Returns what `startMember` would do now. It changes nothing, and listens on no port. */
export function planStart(context: StartContext): Promise<Plan> {
  return withStartup(context, true, (startup) => asPromise((done) => startup.plan(done)));
}

async function withStartup<T>(
  context: StartContext,
  isDryRun: boolean,
  use: (startup: Startup, disk: DataDirectory) => Promise<T>,
): Promise<T> {
  const { config, telemetry: probe, peerTls, addresses } = context;
  if (!holdsMember(config.dataDir)) await checkAdvertised(config);
  const disk = new DataDirectory(context, isDryRun);
  // Without `--auto-join`, discovery waits for all members, as in etcd.
  const candidates = config.autoJoin || isDryRun ? joinCandidates(config, probe, isDryRun) : null;
  const discover = async () => ({
    members: await discoverInitialMembers(config, probe),
    isComplete: true,
  });
  let stopWaiting = (): void => undefined;
  const ports: StartupPorts = {
    clock: SYSTEM_CLOCK,
    probe,
    later: (task, ms) => void setTimeout(task, ms),
    disk,
    listen: (done) =>
      settle(
        serveWhileWaiting(context, startup).then((stop) => void (stopWaiting = stop)),
        done,
      ),
    transport: joinTransport(peerTls, addresses),
    queryPeer: (url, timeoutMs, done) => settle(queryPeer(url, timeoutMs, peerTls), done),
    resolve: (done) => settle(candidates?.resolve() ?? discover(), done),
    findSelf: (members, done) => settle(findByPeerUrls(config.advertisePeerURLs, members), done),
    readBackups: (done) => settle(readBackups(config, probe), done),
    readBackupEnd: (done) => settle(readBackupEnd(config), done),
    newIncarnation: () => randomBytes(8).readBigUInt64BE() | 1n,
    deriveMemberId: (urls) => memberId(urls, config.initialClusterToken),
    deriveClusterId: clusterId,
  };
  const startup = new Startup(startFlags(context), ports, isDryRun);
  try {
    return await use(startup, disk);
  } catch (error) {
    await disk.unlock();
    throw error;
  } finally {
    candidates?.close();
    stopWaiting();
  }
}

function startFlags({ config, hooks }: StartContext): StartFlags {
  const { name, advertisePeerURLs, initialCluster, autoJoin, skipEntry, backupUrl } = config;
  const isDefault = config.initialClusterToken === DEFAULT_FLAGS.text('initial-cluster-token');
  const usesDiscovery = config.bootstrap.type === 'v2' || config.bootstrap.type === 'v3';
  return {
    name,
    advertisePeerURLs,
    initialCluster,
    autoJoin,
    skipEntry,
    backupUrl,
    revisionGap: config.revisionGap,
    dataDir: path.resolve(config.dataDir),
    onlyJoins: config.initialClusterState === 'existing',
    tokenKind: usesDiscovery ? 'discovery' : isDefault ? 'default' : 'custom',
    force: config.forceNewCluster,
    standby: config.standby,
    restore: restoreFlags(config),
    feature: hooks.featureSupported,
  };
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
