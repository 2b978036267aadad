/** Connects a `Member` to the real clock, files, network and monitoring, and to its listeners. */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { join } from 'node:path';
import { VerificationHistory, formatId } from '@conclave/archive';
import { BackupDirectory, BackupSchedule, verifyBackupInWorker } from '@conclave/backup';
import { Random, hexId } from '@conclave/base';
import {
  CONSOLE_FOLDER,
  ClientEndpoints,
  type NodeView,
  debugVars,
  versionsJson,
} from '@conclave/client-endpoints';
import { Member, type MemberPorts, type PollLoop, memberOptions } from '@conclave/member';
import { SharedBeats, persistAddresses } from '@conclave/peer-links';
import {
  ETCD_VERSION,
  SYSTEM_CLOCK as clock,
  SYSTEM_SCHEDULER,
  loadSocketCalls,
} from '@conclave/process';
import type { Sha256 } from '@conclave/snapshot';
import { historySummaryOf } from '@conclave/statemachine';
import { FileBlobStore, RollingFiles, memberId } from '@conclave/storage';
import { type Http1Handler, PortListener, type Tls } from '@conclave/sockets';
import { PROCESS_FILES, pprofPage } from '@conclave/telemetry';
import { ArchiveBrowser } from './backup/archive-browser.js';
import { ArchiveJobs } from './backup/archive-jobs.js';
import { VerificationStatus } from './backup/verification-status.js';
import { Gauges } from './monitoring/gauges.js';
import { heartbeat } from './heartbeat.js';
import { type NodeContext, requestTimeoutMs } from './node-context.js';
import { nodeView, processView } from './monitoring/node-view.js';
import { joinHttp, joinTransport } from './peers/join-http.js';
import { fetchCluster, fetchHashes, peerHttp } from './peers/peer-http.js';
import { LinkNetwork } from './peers/peer-network.js';
import { recoveryPage, recoveryStatus } from './monitoring/recovery-page.js';
import { DEPTH_DEFAULT, TopReporter, topPage } from './monitoring/top.js';
import { TrafficCounter } from './monitoring/traffic.js';
import type { NodeConfig } from './config/node-config.js';
import { PeerServer } from './peers/peer-server.js';

/** How long another member may take to hash its state for a corruption check. */
const HASH_TIMEOUT_MS = 60_000;

export interface MemberParts {
  readonly member: Member;
  readonly network: LinkNetwork;
  /** Drives all periodic work. It has not been started. */
  readonly heartbeat: PollLoop;
  readonly view: NodeView;
  readonly traffic: TrafficCounter;
  readonly top: TopReporter;
  /** Absent without `--backup-url`. */
  readonly archiveJobs: ArchiveJobs | undefined;
  /** Returns the current metrics, optionally only those whose names have one of the prefixes. */
  readonly exposition: (prefixes?: readonly string[]) => string;
}

export function assembleMember(context: NodeContext): MemberParts {
  const { config, telemetry: probe, tracer, opened, addresses, peerTls: tls } = context;
  const version = config.versionOverride || ETCD_VERSION;
  const beats = new SharedBeats();
  const traffic = new TrafficCounter(clock, DEPTH_DEFAULT, config.debugTop);
  const backups = createBackups(context, () => member);
  const archiveJobs = createArchiveJobs(context, () => member);
  const host = hostPorts(context);
  persistAddresses(addresses, host.peerFiles, probe);
  // `Member` creates the network in its constructor.
  let network!: LinkNetwork;
  const member: Member = new Member(
    opened,
    memberOptions(config, version),
    {
      ...host,
      network: (side) => {
        const ports = { clock, random: newRandom(), probe, tracer, tls, addresses, traffic };
        const own = { startBeat: beats.start, fallbackHost: config.peerFallbackHost };
        return (network = new LinkNetwork({ ...ports, ...own }, side));
      },
      process: processView({
        dataDirectory: opened.home.path,
        wantsCertificate: config.clientTls?.clientCertAuth ?? false,
        metrics: (prefixes) => exposition(prefixes),
        vars: () => debugVars(view),
        load: (sinceMs) => probe.load.history(sinceMs),
        gateways: () => network.gateways(),
        top: (depth, limit, done) => top.get(depth, limit, done),
      }),
      backupFiles: backups?.directory,
      archiveBrowser:
        archiveJobs &&
        new ArchiveBrowser(archiveJobs, () => formatId(opened.machine.archive.timelineId)),
      archiveStore: context.archiveStore ?? undefined,
    },
    context.hooks.failpoints,
  );
  const view = nodeView(member.replica, version);
  const gauges = new Gauges(probe, member.replica, view, config);
  const top = new TopReporter({
    store: opened.machine.store,
    watches: member.watches,
    clock,
    traffic,
  });
  const exposition = (prefixes: readonly string[] = []): string => {
    gauges.collect();
    member.uploader?.report();
    return probe.exposition(prefixes);
  };
  const periodic = {
    nextPollMs: (wake: () => void) => member.nextPollMs(wake),
    poll: () => {
      const nowMs = clock.monotonicMs();
      member.poll();
      backups?.schedule.tick(nowMs);
      gauges.tick(nowMs);
      beats.pass(nowMs);
    },
  };
  const pulse = heartbeat(periodic, config.heartbeatMs, { clock, probe });
  return { member, network, heartbeat: pulse, view, traffic, top, exposition, archiveJobs };
}

function createArchiveJobs(
  { config, telemetry, opened, archiveStore }: NodeContext,
  member: () => Member,
): ArchiveJobs | undefined {
  if (archiveStore === null) return undefined;
  const history = new VerificationHistory(archiveStore, opened.machine);
  const status = new VerificationStatus(history, config.backupVerifyIntervalMs, telemetry);
  return new ArchiveJobs(config, member, status);
}

/** The ports that do not refer back to the member. */
function hostPorts(context: NodeContext): Omit<MemberPorts, 'network' | 'process' | 'backupFiles'> {
  const { telemetry: probe, opened, hooks, addresses, peerTls: tls } = context;
  const { autoJoin } = context.config;
  return {
    clock,
    scheduler: SYSTEM_SCHEDULER,
    probe,
    tracer: context.tracer,
    random: newRandom(),
    later: (task, ms) => void (ms > 0 ? setTimeout(task, ms) : setImmediate(task)),
    peerFiles: new FileBlobStore(join(opened.home.path, 'member', 'peers')),
    auditFile: new RollingFiles(join(opened.home.path, 'member'), 'trail'),
    known: opened.known,
    configuredMembers: opened.initialMembers,
    seeds: opened.initialMembers.flatMap(({ name, peerURLs }) =>
      name === context.config.name ? [] : peerURLs,
    ),
    fetchMembers: (urls, done) => {
      fetchCluster(urls, tls, addresses).then(
        (cluster) => done(null, cluster),
        (error: unknown) => done((error as Error).message, null),
      );
    },
    requestHashes: (revision, done) => {
      const others = opened.machine.members.filter(({ id }) => id !== opened.memberId);
      const request = { clusterId: opened.clusterId, revision, timeoutMs: HASH_TIMEOUT_MS, tls };
      const history = historySummaryOf(opened.machine);
      void fetchHashes(others, { ...request, history, addresses }, probe).then(done);
    },
    sha256,
    newBackupId: () => randomBytes(8).toString('hex'),
    newMemberId: (urls) => memberId(urls, String(Math.floor(clock.wallMs() / 1_000))),
    auth: context.auth,
    autoJoin:
      autoJoin === null
        ? undefined
        : { ...autoJoin, transport: joinTransport(tls, addresses), store: opened.home.joinFile },
    fatal: hooks.fatal,
    removed: hooks.removed,
  };
}

/** Returns null if `--backup-dir` is not set. */
function createBackups(
  { config, telemetry: probe, opened }: NodeContext,
  member: () => Member,
): { directory: BackupDirectory; schedule: BackupSchedule } | null {
  if (config.backupDir === '') return null;
  const intervalMs = config.backupIntervalMs;
  const directory = new BackupDirectory(
    { directory: config.backupDir, intervalMs, retention: config.backupRetention },
    {
      clusterId: hexId(opened.clusterId),
      backups: () => member().backups,
      verify: verifyBackupInWorker,
      clock,
      probe,
    },
  );
  const isLeader = (): boolean => member().replica.isLeader;
  const schedule = new BackupSchedule(intervalMs, { directory, clock, probe, isLeader });
  return { directory, schedule };
}

function newRandom(): Random {
  return new Random(randomInt(2 ** 32));
}

function sha256(): Sha256 {
  const hash = createHash('sha256');
  return {
    update: (bytes) => void hash.update(bytes),
    digest: () => new Uint8Array(hash.digest()),
  };
}

/** The client side of a member: the gRPC, HTTP and WebSocket endpoints, and the debug pages. */
export function createClientEndpoints(
  { config, telemetry, tracer, clientTls }: NodeContext,
  { member, view, traffic, top, exposition }: MemberParts,
): ClientEndpoints {
  const recovery = recoveryPage(() => recoveryStatus(config.name, member, 'client'));
  const pages = [topPage(config.debugTop ? top : null), ...(config.pprof ? [pprofPage()] : [])];
  return new ClientEndpoints(
    {
      ...config,
      requestTimeoutMs: requestTimeoutMs(config),
      consoleFolder: config.console ? CONSOLE_FOLDER : null,
      certificateIsUser: config.clientTls?.clientCertAuth ?? false,
    },
    {
      handler: traffic.counted(member.api),
      view,
      probe: telemetry,
      tracer,
      files: PROCESS_FILES,
      socketCalls: loadSocketCalls(),
      tls: clientTls,
      exposition,
      extension: (request, response, path) =>
        recovery(request, response) || pages.some((page) => page(request, response, path)),
    },
  );
}

/**
 * Throws if a client port is in use. These ports are bound only after the member has joined the
 * cluster, which is too late to report the error.
 */
export async function checkPortsFree(config: NodeConfig, tls: Tls | null): Promise<void> {
  const { listenClientURLs, listenClientHttpURLs, reusePort } = config;
  for (const url of [...listenClientURLs, ...listenClientHttpURLs]) {
    if (url.startsWith('unix')) continue;
    const listener = new PortListener({ protocols: { http1: null, http2: null }, reusePort, tls });
    await listener.listen(url);
    listener.close();
  }
}

/** Serves etcd's plain HTTP routes and `/join`, and passes WebSocket upgrades to the network. */
export function memberPeerServer(
  context: NodeContext,
  { member, network, view }: MemberParts,
): PeerServer {
  const { config, opened, addresses } = context;
  const { autoJoin, replica } = member;
  const recovery = recoveryPage(() => recoveryStatus(config.name, member, 'peer'));
  const etcdRoutes = peerHttp(
    () => opened.clusterId,
    () => opened.machine,
    () => versionsJson(view),
    () => replica.leaderId !== 0n,
  );
  const routes: Http1Handler = (...call) => void (recovery(...call) || etcdRoutes(...call));
  const server = new PeerServer(
    context,
    {
      handler: autoJoin
        ? joinHttp(config, addresses, autoJoin.handle.bind(autoJoin), routes)
        : routes,
      upgrade: (request, socket, head) => network.handleUpgrade(request, socket, head),
    },
    // Until the first entry is applied, only the flags and other members list the peers.
    () => [...opened.machine.members, ...opened.known, ...opened.initialMembers],
  );
  network.serveReverseConnections((socket) => server.adopt(socket));
  return server;
}
