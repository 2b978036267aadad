/** Connects the start-up loop of `@conclave/member` to the flags, the data directory and the network. */
import { randomBytes } from 'node:crypto';
import * as path from 'node:path';
import { type StartedMember, Startup, type StartupPorts } from '@conclave/member';
import { SYSTEM_CLOCK, statusProbe } from '@conclave/process';
import type { Plan, StartFlags, UnusableData } from '@conclave/recovery';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { clusterId, holdsMember, memberId } from '@conclave/storage';
import { SERVER_PROOF_REMEDY } from '@conclave/wire';
import { BcryptPasswords } from '../auth/passwords.js';
import { previewRootPassword } from '../auth/root-password-record.js';
import { readRootPassword } from '../auth/root-user.js';
import { acceptsOwnProof, enablesAuth } from '../auth/server-proof.js';
import { isLoopbackUrl } from '../config/bootstrap-config.js';
import { DEFAULT_FLAGS } from '../config/flag-table.js';
import type { NodeConfig } from '../config/node-config.js';
import type { StartContext } from '../start-context.js';
import { joinTransport } from '../peers/join-http.js';
import { queryPeer } from '../peers/peer-http.js';
import { DataDirectory } from './data-directory.js';
import { findByPeerUrls } from './peer-url-match.js';
import { asPromise, settle } from './settle.js';
import { serveWhileWaiting } from './waiting-server.js';
import type { MemberSource, StartupFeatures } from '../node-features.js';
import type { OpenedNode } from '../node-context.js';

/**
 * Opens or creates the data directory. Errors have a one-line message for the operator. `abandoned`
 * is set if the previous member in this process has stopped using its data.
 */
export function startMember(
  context: StartContext,
  features: StartupFeatures,
  abandoned: UnusableData | null,
): Promise<OpenedNode> {
  return withStartup(context, features, false, async (startup, disk) => {
    const { opened, known } = await asPromise<StartedMember>((done) =>
      startup.start(abandoned, done),
    );
    return { ...opened, home: disk.home, known, initialMembers: startup.configured };
  });
}

/** Returns what `startMember` would do now. It changes nothing, and listens on no port. */
export function planStart(
  context: StartContext,
  features: StartupFeatures,
): Promise<{ plan: Plan; isUsable: boolean }> {
  const { config, telemetry, peerTls } = context;
  const password = config.rootPassword ?? readRootPassword(config.rootPasswordFile, telemetry);
  return withStartup(context, features, true, async (startup) => {
    const plan = await asPromise<Plan>((done) => startup.plan(done));
    const hasAuth = startup.auth?.isEnabled === true || enablesAuth(config);
    if (plan.type === 'continue' && !hasAuth && config.authenticationRefusal !== null)
      throw new Error(`authentication is off: ${config.authenticationRefusal}`);
    const passwords = new BcryptPasswords({ cost: config.auth.bcryptCost }, telemetry);
    const rootWarnings =
      plan.type === 'continue' && password !== null
        ? await previewRootPassword(password, config, startup, passwords)
        : [];
    const refusesServers = hasAuth && !acceptsOwnProof(config, peerTls);
    const message = 'with authentication, this member will refuse gateways and automatic joins';
    const warnings = [
      ...rootWarnings,
      ...(plan.warnings ?? []),
      ...(refusesServers ? [{ message, advice: SERVER_PROOF_REMEDY }] : []),
    ];
    // Without `--auto-join`, this may be one of etcd's setups, which use neither.
    const refusesJoins = refusesServers && config.autoJoin !== null;
    const starts = plan.type !== 'wait' && plan.type !== 'refuse';
    return { plan: { ...plan, warnings }, isUsable: starts && !refusesJoins };
  });
}

async function withStartup<T>(
  context: StartContext,
  features: StartupFeatures,
  isDryRun: boolean,
  use: (startup: Startup, disk: DataDirectory) => Promise<T>,
): Promise<T> {
  const { config, telemetry: probe, peerTls } = context;
  if (!holdsMember(config.dataDir)) await checkAdvertised(config);
  const disk = new DataDirectory(context, features, isDryRun);
  const source = memberSource(context, features, isDryRun);
  let stopWaiting = (): void => undefined;
  const ports: StartupPorts = {
    clock: SYSTEM_CLOCK,
    probe: statusProbe(probe),
    later: (task, ms) => void setTimeout(task, ms),
    disk,
    listen: (done) =>
      settle(
        serveWhileWaiting(context, startup).then((stop) => void (stopWaiting = stop)),
        done,
      ),
    transport: joinTransport(peerTls, context.addresses),
    queryPeer: (url, timeoutMs, done) => settle(queryPeer(url, timeoutMs, peerTls), done),
    resolve: (done, registration) => settle(source.resolve(registration), done),
    findSelf: (members, done) => settle(findByPeerUrls(config.advertisePeerURLs, members), done),
    readBackups: (done) => settle(features.backups.read(config, probe), done),
    removeFirstStartMark: (done) => settle(features.backups.removeFirstStartMark(config), done),
    readBackupEnd: (done) => settle(features.backups.readEnd(config), done),
    newIncarnation: () => randomBytes(8).readBigUInt64BE() | 1n,
    deriveMemberId: (urls) => memberId(urls, config.initialClusterToken),
    deriveClusterId: clusterId,
  };
  const startup = new Startup(startFlags(context, features), ports, isDryRun);
  try {
    return await use(startup, disk);
  } catch (error) {
    await disk.unlock();
    throw error;
  } finally {
    source.close();
    stopWaiting();
  }
}

function memberSource(
  { config, telemetry }: StartContext,
  features: StartupFeatures,
  isDryRun: boolean,
): MemberSource {
  const { bootstrap, initialCluster: members } = config;
  if (bootstrap.type !== 'static')
    return features.findMembers(config, bootstrap, statusProbe(telemetry), isDryRun);
  return { resolve: () => Promise.resolve({ members, isComplete: true }), close() {} };
}

function startFlags({ config }: StartContext, { backups }: StartupFeatures): StartFlags {
  const { name, advertisePeerURLs, initialCluster, autoJoin, skipEntry, backupUrl } = config;
  const isDefault = config.initialClusterToken === DEFAULT_FLAGS.text('initial-cluster-token');
  const usesDiscovery = config.bootstrap.type === 'v2' || config.bootstrap.type === 'v3';
  return {
    name,
    advertisePeerURLs,
    initialCluster,
    joinToken: config.joinToken,
    isOnLoopback: advertisePeerURLs.every(isLoopbackUrl),
    autoJoin,
    skipEntry,
    backupUrl,
    revisionGap: config.revisionGap,
    dataDir: path.resolve(config.dataDir),
    onlyJoins: config.initialClusterState === 'existing',
    tokenKind: usesDiscovery ? 'discovery' : isDefault ? 'default' : 'custom',
    force: config.forceNewCluster,
    standby: config.standby,
    restore: backups.restoreFlags(config),
    feature: FEATURE_SUPPORTED,
    finalizesManually: config.autoFinalizeMs === Number.POSITIVE_INFINITY,
    approvedFeature: config.approvedFeature,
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
