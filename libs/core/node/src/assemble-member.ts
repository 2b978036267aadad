/** Connects a `Member` to the real clock, files, network and monitoring, and to its listeners. */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { Random, requestTimeoutMs, type PollLoop } from '@conclave/base';
import { ClientEndpoints, versionsJson } from '@conclave/client-endpoints';
import { Member, type MemberPorts, attachPresence, memberOptions } from '@conclave/member';
import { SharedBeats, persistAddresses } from '@conclave/peer-links';
import {
  ETCD_VERSION,
  SYSTEM_CLOCK as clock,
  SYSTEM_SCHEDULER,
  loadSocketCalls,
  heartbeat,
} from '@conclave/process';
import type { Sha256 } from '@conclave/snapshot';
import { timelineSummaryOf } from '@conclave/statemachine';
import { memberId } from '@conclave/storage';
import { PortListener, type Tls } from '@conclave/sockets';
import { PROCESS_FILES } from '@conclave/telemetry';
import { runsUnsupportedRelease, surveyMembers, withSurveyRoute } from './auth/member-survey.js';
import { ServerProof, enablesAuth } from './auth/server-proof.js';
import { CertificateGauges } from './monitoring/certificate-gauges.js';
import { Gauges } from './monitoring/gauges.js';
import { LostAddressCheck } from './monitoring/lost-address-check.js';
import { PeerUrlCheck } from './monitoring/peer-url-check.js';
import type { NodeContext } from './node-context.js';
import { nodeView } from './monitoring/node-view.js';
import { joinHttp, joinTransport } from './peers/join-http.js';
import { fetchCluster, fetchHashes, peerHttp, queryPeer } from './peers/peer-http.js';
import { LinkNetwork } from './peers/peer-network.js';
import { recoveryPage, recoveryStatus } from './monitoring/recovery-page.js';
import type { NodeConfig } from './config/node-config.js';
import { PeerServer } from './peers/peer-server.js';
import type { AssembledNode, NodeAttachment, PreparedFeatures } from './node-features.js';
import { DirectoryUpkeep, ownDataVerifier } from './directory-upkeep.js';

/** How long another member may take to hash its state for a corruption check. */
const HASH_TIMEOUT_MS = 60_000;

export interface MemberParts extends AssembledNode {
  /** Drives all periodic work. It has not been started. */
  readonly heartbeat: PollLoop;
  readonly upkeep: DirectoryUpkeep;
  readonly addressCheck: LostAddressCheck;
  readonly attachments: readonly NodeAttachment[];
  readonly observeCalls: PreparedFeatures['observeCalls'];
}

export function assembleMember(context: NodeContext, features: PreparedFeatures): MemberParts {
  const { config, telemetry: probe, tracer, opened, addresses, peerTls: tls } = context;
  const { observeCalls, needsClientAddresses = false } = features;
  const version = config.versionOverride || ETCD_VERSION;
  const beats = new SharedBeats();
  const host = hostPorts(context, () => network);
  const proof = new ServerProof(
    config,
    probe,
    () => opened.machine.auth.isEnforced || (enablesAuth(config) && !member.readiness.isReady),
  );
  persistAddresses(addresses, host.peerFiles, probe);
  // `Member` creates the network in its constructor.
  let network!: LinkNetwork;
  const member: Member = new Member(
    opened,
    memberOptions(config, version),
    {
      ...host,
      network: (side) => {
        const ports = { clock, random: newRandom(), probe, tracer, tls, addresses, observeCalls };
        const own = {
          startBeat: beats.start,
          isIdle: (): boolean => member.replica.isIdle(),
          fallbackHost: config.peerFallbackHost,
          requestAccount: () => member.api.ledger.requests.account(),
          settings: config,
          proof,
          runsUnsupportedRelease: (id: bigint) => runsUnsupportedRelease(context, id),
          revocations: () => context.revocations.update(opened.machine.revocations),
        };
        return (network = new LinkNetwork({ ...ports, ...own, needsClientAddresses }, side));
      },
    },
    context.hooks.failpoints,
  );
  const view = nodeView(member.replica, version);
  const query = (url: string) => queryPeer(url, requestTimeoutMs(config.electionMs), tls);
  const peerUrlCheck = new PeerUrlCheck({ config, probe, replica: member.replica, query });
  const addressCheck = new LostAddressCheck({ config, probe, replica: member.replica, query });
  const gauges = new Gauges(probe, member.replica, view, config, () => {
    for (const attachment of attachments) attachment.collectMetrics?.();
  });
  const certificates = new CertificateGauges(context, network);
  const exposition = (prefixes: readonly string[] = []): string => {
    gauges.collect();
    certificates.collect();
    return probe.exposition(prefixes);
  };
  const node = { ...context, member, network, proof, view, exposition };
  const attachments = [...features.attach(node), ...presenceOf(node)];
  const upkeep = new DirectoryUpkeep(context, () => member.replica.engine);
  const periodic = {
    nextPollMs: (wake: () => void) => member.nextPollMs(wake),
    poll: () => {
      const nowMs = clock.monotonicMs();
      member.poll();
      network.enforceProof();
      upkeep.poll(nowMs);
      context.revocations.poll(member.replica, nowMs, opened.home.locked.data);
      void peerUrlCheck.poll(nowMs);
      void addressCheck.poll(nowMs);
      gauges.tick(nowMs);
      certificates.tick(nowMs);
      beats.pass(nowMs);
    },
  };
  const pulse = heartbeat(periodic, config.heartbeatMs, { clock, probe });
  return { ...node, heartbeat: pulse, upkeep, addressCheck, attachments, observeCalls };
}

/** Automatic joining includes this. */
function presenceOf({
  config,
  member,
  opened,
  peerTls,
  addresses,
}: AssembledNode): NodeAttachment[] {
  if (config.autoJoin !== null) return [];
  const transport = joinTransport(peerTls, addresses);
  const handle = attachPresence(member, {
    token: config.joinToken,
    transport,
    store: opened.home.joinFile,
  });
  return [{ peerRoutes: (next) => joinHttp(config, addresses, handle, next) }];
}

/** The ports that do not refer back to the member. */
function hostPorts(context: NodeContext, network: () => LinkNetwork): Omit<MemberPorts, 'network'> {
  const { telemetry: probe, opened, hooks, addresses, peerTls: tls } = context;
  return {
    clock,
    scheduler: SYSTEM_SCHEDULER,
    probe,
    tracer: context.tracer,
    random: newRandom(),
    later: (task, ms) => void (ms > 0 ? setTimeout(task, ms) : setImmediate(task)),
    peerFiles: opened.home.peerFiles,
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
      const timeline = timelineSummaryOf(opened.machine);
      void fetchHashes(others, { ...request, timeline, addresses }, probe).then(done);
    },
    surveyMembers: (ids, done) =>
      void surveyMembers({ ...context, network: network() }, ids).then(done),
    verifyData: ownDataVerifier(opened.home),
    sha256,
    newBackupId: () => randomBytes(8).toString('hex'),
    newMemberId: (urls) => memberId(urls, String(Math.floor(clock.wallMs() / 1_000))),
    auth: context.auth,
    fatal: hooks.fatal,
    removed: hooks.removed,
  };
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

/** The client side of a member: gRPC, health and metrics, and the endpoints of optional features. */
export function createClientEndpoints(parts: MemberParts): ClientEndpoints {
  const { config, telemetry, tracer, clientTls, member, view, exposition } = parts;
  const recovery = recoveryPage(() =>
    recoveryStatus(config, member, 'client', parts.addressCheck.result),
  );
  const optional = parts.attachments.flatMap(({ endpoints = [] }) => endpoints);
  return new ClientEndpoints(
    {
      ...config,
      requestTimeoutMs: requestTimeoutMs(config.electionMs),
      certificateIsUser: config.clientTls?.clientCertAuth ?? false,
    },
    {
      handler: parts.observeCalls(member.api),
      ledger: member.api.ledger,
      view,
      probe: telemetry,
      tracer,
      files: PROCESS_FILES,
      socketCalls: loadSocketCalls(),
      tls: clientTls,
      exposition,
    },
    [...optional, () => ({ handle: recovery })],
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

/** Serves the plain HTTP routes, and passes WebSocket upgrades to the network. */
export function memberPeerServer(parts: MemberParts): PeerServer {
  const { config, opened, member, network, view } = parts;
  const { replica } = member;
  const recovery = recoveryPage(() =>
    recoveryStatus(config, member, 'peer', parts.addressCheck.result),
  );
  const etcdRoutes = peerHttp(
    () => opened.clusterId,
    () => opened.machine,
    () => versionsJson(view),
    () => replica.leaderId !== 0n,
  );
  const routes = withSurveyRoute(
    parts,
    (...call) => void (recovery(...call) || etcdRoutes(...call)),
  );
  const server = new PeerServer(
    parts,
    {
      handler: parts.attachments.reduce((next, one) => one.peerRoutes?.(next) ?? next, routes),
      upgrade: (request, socket, head) => network.handleUpgrade(request, socket, head),
    },
    // Until the first entry is applied, only the flags and other members list the peers.
    () => [...opened.machine.members, ...opened.known, ...opened.initialMembers],
  );
  network.serveReverseConnections((socket) => server.adopt(socket));
  return server;
}
