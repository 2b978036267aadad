/** Starts and stops one member. The order of the steps is described in README.md. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type DiskFailure, type Tracer, hexId, requestTimeoutMs } from '@conclave/base';
import type { ClientEndpoints } from '@conclave/client-endpoints';
import { whenDrained } from '@conclave/peer-links';
import { CONCLAVE_VERSION, SYSTEM_CLOCK, logListening, notifyStatus } from '@conclave/process';
import type { UnusableData } from '@conclave/recovery';
import type { Cancel, Replica } from '@conclave/replica';
import type { Telemetry } from '@conclave/telemetry';
import {
  type MemberParts,
  assembleMember,
  checkPortsFree,
  createClientEndpoints,
  memberPeerServer,
} from './assemble-member.js';
import { authPorts } from './auth/auth-ports.js';
import { checkRootPassword } from './auth/root-password-record.js';
import { enableAuthentication, readRootPassword } from './auth/root-user.js';
import type { NodeConfig } from './config/node-config.js';
import { reportCatchUp } from './startup/catch-up-status.js';
import { checkInitialHash } from './startup/initial-hash-check.js';
import { type NodeContext, type OpenedNode } from './node-context.js';
import { type NodeHooks, startContext } from './start-context.js';
import { startMember } from './startup/start-member.js';
import type { PeerServer } from './peers/peer-server.js';
import { welcomeText } from './welcome.js';
import type { NodeFeatures, PreparedFeatures } from './node-features.js';
import { within } from './within.js';

const LEADER_TRANSFER_MS = 500;
/** The successor catches up, receives TIMEOUT_NOW, collects its votes and announces itself. */
const LEADER_TRANSFER_ROUND_TRIPS = 3;
/** Keeps the shutdown within its time limit. */
const ROUND_TRIP_MS_MAX = 350;
/**
 * A former leader stays a follower for this long, as in etcd. Its connections then do not close while the
 * other members serve the requests that waited for the election.
 */
const AFTER_TRANSFER_MS = 100;
const DRAIN_MS = 1_000;
/** The time to remove the keys of the `Lock` and `Campaign` calls that the shutdown has ended. */
const LEAVE_QUEUES_MS = 1_000;
/** How long shutdown waits for a snapshot read that is in progress. */
const CLOSE_MS = 1_000;
/** Delays the welcome text until a new member has logged its start-up lines. */
const WELCOME_MS = 1_000;

/** A running member with its listeners. */
export class ConclaveNode {
  readonly #context: NodeContext;
  readonly #parts: MemberParts;
  readonly #clients: ClientEndpoints;
  readonly #peers: PeerServer;
  /** Null unless the member serves only with authentication. It enables that if it has a password. */
  readonly #root: { readonly password: string | null; readonly enabled: () => void } | null;
  #stopReporting = (): void => undefined;

  private constructor(
    context: NodeContext,
    features: PreparedFeatures,
    rootPassword: string | null,
  ) {
    this.#context = context;
    this.#parts = assembleMember(context, features);
    this.#clients = createClientEndpoints(this.#parts);
    this.#peers = memberPeerServer(this.#parts);
    const { readiness } = this.#parts.member;
    this.#root =
      rootPassword === null && context.config.authenticationRefusal === null
        ? null
        : { password: rootPassword, enabled: readiness.awaitAuthentication() };
  }

  /** Opens the data, or replaces it if it is `unusable`. Call `listenForPeers` next. */
  static async open(
    config: NodeConfig,
    telemetry: Telemetry,
    tracer: Tracer | null,
    hooks: NodeHooks,
    features: NodeFeatures,
    unusable: UnusableData | null = null,
  ): Promise<ConclaveNode> {
    // Read certificates and keys first, so that a bad file does not leave a half-created member.
    const probe = telemetry;
    const start = startContext(config, telemetry, hooks);
    const auth = authPorts(config.auth, SYSTEM_CLOCK, probe);
    const rootPassword = config.rootPassword ?? readRootPassword(config.rootPasswordFile, probe);
    const prepared = features.prepare(start);
    await checkPortsFree(config, start.clientTls);
    notifyStatus('reading the data directory, and contacting the peers');
    const opened = await startMember(start, features.startup, unusable);
    hooks.failpoints?.member(opened);
    if (config.initialCorruptCheck && !opened.bootstrapped) {
      notifyStatus('comparing the data with that of the peers');
      await checkInitialHash(
        opened,
        requestTimeoutMs(config.electionMs),
        probe,
        start.peerTls,
      ).catch(async (error: unknown) => {
        await new Promise((done) => opened.log.close(() => opened.engine.close(done)));
        await opened.home.close();
        throw error;
      });
    }
    return new ConclaveNode({ ...start, tracer, auth, opened }, prepared, rootPassword);
  }

  get opened(): OpenedNode {
    return this.#context.opened;
  }

  get isPublished(): boolean {
    return this.#parts.member.replica.published;
  }

  get committed(): Replica['timeline']['committed'] {
    return this.#parts.member.replica.timeline.committed;
  }

  /** Starts to take part in the cluster. */
  async listenForPeers(): Promise<void> {
    const { config, telemetry, opened } = this.#context;
    const { member, heartbeat } = this.#parts;
    telemetry.log(
      'info',
      opened.bootstrapped ? 'starting a new member' : 'restarting local member',
      {
        'cluster-id': hexId(opened.clusterId),
        'local-member-id': hexId(opened.memberId),
        'commit-index': member.replica.commitIndex,
        name: config.name,
        version: CONCLAVE_VERSION,
        'data-dir': opened.home.path,
      },
    );
    opened.home.watchCopies((warning) => telemetry.log('warn', warning));
    await new Promise<void>((resolve) => member.resume(resolve));
    for (const url of config.listenPeerURLs) {
      await this.#peers.listen(url);
      logListening(telemetry, 'peer', url);
    }
    await this.#listen(config.listenMetricsURLs, 'metrics');
    heartbeat.start();
  }

  /** Resolves when the member has caught up and serves clients. */
  async serveClients(): Promise<void> {
    const { config, telemetry, opened } = this.#context;
    const { member } = this.#parts;
    const { replica, readiness, api } = member;
    this.#stopReporting = reportCatchUp(replica, opened.memberId);
    if (this.#root !== null) {
      await when(
        () => replica.published,
        (listener) => replica.onLeaderChange(listener),
      );
      const isAuthEnabled = (): boolean => replica.machine.auth.enabled;
      const { password } = this.#root;
      if (password !== null) {
        const ports = { replica, passwords: this.#context.auth.passwords, probe: telemetry };
        await checkRootPassword(password, config, opened.home.locked.member, ports);
        await enableAuthentication(password, { api, probe: telemetry, isAuthEnabled });
      } else if (!isAuthEnabled())
        throw new Error(`authentication is off: ${config.authenticationRefusal}`);
      this.#root.enabled();
    }
    await when(
      () => readiness.isReady,
      (listener) => readiness.onChange(listener),
    );
    this.#stopReporting();
    this.#context.revocations.update(replica.machine.revocations);
    const hasHttpUrls = config.listenClientHttpURLs.length > 0;
    await this.#listen(config.listenClientURLs, hasHttpUrls ? 'grpc' : 'all');
    await this.#listen(config.listenClientHttpURLs, 'http');
    // Scripts connect as soon as they see this line, so every listener must be bound first.
    telemetry.log('info', 'ready to serve client requests');
    notifyStatus('serving');
    for (const attachment of this.#parts.attachments) attachment.serving?.();
    if (opened.bootstrapped && config.allowsWelcome && process.stderr.isTTY) {
      setTimeout(() => this.#welcome(), WELCOME_MS).unref();
    }
  }

  async #listen(
    urls: readonly string[],
    protocols: 'all' | 'grpc' | 'http' | 'metrics',
  ): Promise<void> {
    for (const url of urls) {
      await this.#clients.listen(url, protocols);
      logListening(this.#context.telemetry, protocols === 'all' ? 'grpc+http' : protocols, url);
    }
  }

  #welcome(): void {
    const [clientUrl] = this.#context.config.advertiseClientURLs;
    if (clientUrl === undefined) return;
    const searchPath = process.env['PATH'] ?? '';
    const dataDirectory = this.#context.opened.home.path;
    process.stderr.write(welcomeText({ dataDirectory, clientUrl, script: __filename, searchPath }));
  }

  /**
   * Transfers leadership, drains calls and closes the storage. Takes less than 5 seconds. With
   * `abandonsData`, the state is not flushed, and it rejects if the directory was replaced, because the
   * caller would otherwise move the new one aside.
   */
  async stop({ abandonsData = false } = {}): Promise<void> {
    const { member, network, heartbeat, attachments, telemetry } = this.#parts;
    const { replica } = member;
    this.#stopReporting();
    this.#context.opened.home.ignoreCopies();
    const prepared = Promise.all(attachments.map(async (one) => one.beginShutdown?.()));
    const wasLeader = replica.isLeader;
    const roundTripMs = Math.min(replica.roundTripMs(), ROUND_TRIP_MS_MAX);
    const transferMs = LEADER_TRANSFER_MS + LEADER_TRANSFER_ROUND_TRIPS * roundTripMs;
    await new Promise<void>((resolve) => replica.handOver(transferMs, resolve));
    if (wasLeader && !replica.isLeader) await sleep(AFTER_TRANSFER_MS + roundTripMs);
    await prepared;
    await Promise.all([
      new Promise<void>((resolve) => this.#clients.shutdown(DRAIN_MS, resolve)),
      network.drain(DRAIN_MS),
    ]);
    const hasLeft = (): boolean => member.api.context.queueKeys.pendingWrites === 0;
    await new Promise<void>((resolve) => whenDrained(hasLeft, LEAVE_QUEUES_MS, resolve));
    await Promise.all(attachments.flatMap((one) => one.drained?.() ?? []));
    heartbeat.stop();
    this.#peers.stopListening();
    const stillRead = 'shutting down while a snapshot is still being read';
    const released = within(CLOSE_MS, telemetry, stillRead, (done) => member.close(done));
    const stopped = Promise.all(attachments.map(async (one) => one.stopped?.()));
    network.close('the member is stopping');
    await this.#parts.upkeep.renamed;
    if (abandonsData) await new Promise<void>((done) => replica.abandon(done));
    else {
      const failure = await new Promise<DiskFailure | null>((done) => replica.stop(done));
      await this.#parts.upkeep.stop(failure);
      if (failure === null) this.#context.opened.home.markStopped(replica.machine.appliedIndex);
    }
    // Everything is flushed by now, so an engine that still has readers can be left open.
    if (await released) await new Promise<void>((resolve) => replica.engine.close(() => resolve()));
    await stopped;
    const { home } = this.#context.opened;
    try {
      if (abandonsData) await home.checkInPlace();
    } finally {
      await home.close();
      this.#peers.close();
    }
  }
}

/** Resolves once `isMet` returns true. It is checked now, and at each event of `subscribe`. */
function when(isMet: () => boolean, subscribe: (listener: () => void) => Cancel): Promise<void> {
  return new Promise((resolve) => {
    if (isMet()) return resolve();
    const stop = subscribe(() => {
      if (!isMet()) return;
      stop();
      resolve();
    });
  });
}
