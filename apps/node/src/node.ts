import { createHash, randomBytes, randomInt } from 'node:crypto';
import { join } from 'node:path';
import type { AuthPorts } from '@conclave/api';
import { type Clock, type Probe, Random, type Scheduler, type Tracer, hexId } from '@conclave/base';
import {
  CONSOLE_FOLDER,
  ClientEdge,
  type HttpExtension,
  debugVars,
  versionsJson,
} from '@conclave/client-endpoints';
import { Feed } from '@conclave/feed';
import { SharedBeats } from '@conclave/peer-links';
import { Http1Server, PortListener, type Tls } from '@conclave/sockets';
import { Member, type Pulse, memberOptions } from '@conclave/member';
import { CONCLAVE_VERSION, ETCD_VERSION } from '@conclave/process';
import type { Replica } from '@conclave/replica';
import type { Sha256 } from '@conclave/snapshot';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { FileBlobStore, type MemberDirectory, RollingFiles, memberId } from '@conclave/storage';
import { PROCESS_FILES, type Telemetry, pprofPage } from '@conclave/telemetry';
import { verifyBackupInWorker } from './backup-verifier.js';
import type { NodeConfig } from './config/node-config.js';
import type { Seams } from './failpoints/seams.js';
import { authPorts } from './auth-ports.js';
import { BackupDirectory, type BackupDirectoryPorts } from './backup-directory.js';
import { BackupSchedule } from './backup-schedule.js';
import { Gauges } from './gauges.js';
import { heartbeat } from './heartbeat.js';
import { checkInitialHash } from './initial-hash-check.js';
import { clientTls, peerAddressRule, peerTls } from './node-tls.js';
import { nodeView } from './node-view.js';
import { type OpenedNode, openMember } from './open-member.js';
import { askHashes } from './peer-hash.js';
import { fetchCluster, peerHttp } from './peer-http.js';
import { LinkNetwork } from './peer-network.js';
import { processView } from './process-view.js';
import { DEPTH_DEFAULT, Top, topPage } from './top.js';
import { Traffic } from './traffic.js';
import { welcomeText } from './welcome.js';

const HAND_OVER_MS = 500;
const DRAIN_MS = 1_000;
/** The end of the process does not wait longer for a read of a snapshot that is still under way. */
const CLOSE_MS = 1_000;
/** A member may take so long to hash its state for a comparison. */
const HASH_MS = 60_000;
/** Delays the welcome text until a new member has logged its start-up lines. */
const WELCOME_MS = 1_000;

/** The host's time; monotonic by construction. */
export const CLOCK: Clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };

export const SCHEDULER: Scheduler = { yieldTo: (task) => void setImmediate(task) };

/** How a node ends: by a signal, or by a fault that it cannot go on with. */
export interface NodeEnd {
  fatal(message: string): void;
  removed(lastWordsMs: number): void;
}

/** Made of the operator's files before there are data: a file that is no good leaves no half-born member. */
interface Secrets {
  readonly tls: { readonly client: Tls | null; readonly peer: Tls | null };
  readonly auth: AuthPorts;
}

/** One running member with its client edge. */
export class ConclaveNode {
  readonly #config: NodeConfig;
  readonly #telemetry: Telemetry;
  readonly #member: Member;
  readonly #home: MemberDirectory;
  readonly #network: LinkNetwork;
  readonly #peerListener: PortListener;
  readonly #peerHttp: Http1Server;
  readonly #edge: ClientEdge;
  readonly #heartbeat: Pulse;
  #feed: Feed | null = null;

  private constructor(
    config: NodeConfig,
    telemetry: Telemetry,
    opened: OpenedNode,
    end: NodeEnd,
    seams: Seams | null,
    tracer: Tracer | null,
    { tls, auth }: Secrets,
  ) {
    this.#config = config;
    this.#telemetry = telemetry;
    this.#home = opened.home;
    const probe: Probe = telemetry;
    const version = config.versionOverride || ETCD_VERSION;
    let network: LinkNetwork | null = null;
    const beats = new SharedBeats();
    const traffic = new Traffic(CLOCK, DEPTH_DEFAULT, config.debugTop);
    const backupDirectory = backupDirectoryOf(config, {
      clusterId: hexId(opened.clusterId),
      backups: () => member.backups,
      clock: CLOCK,
      probe,
    });
    const member: Member = new Member(
      opened,
      memberOptions(config, version),
      {
        clock: CLOCK,
        scheduler: SCHEDULER,
        probe,
        tracer,
        random: new Random(randomInt(2 ** 32)),
        later: (task, ms) => void (ms > 0 ? setTimeout(task, ms) : setImmediate(task)),
        aboutPeers: new FileBlobStore(join(opened.home.path, 'member', 'peers')),
        trailFile: new RollingFiles(join(opened.home.path, 'member'), 'trail'),
        known: opened.known,
        told: opened.told,
        seeds: opened.seeds,
        network: (side) => {
          const random = new Random(randomInt(2 ** 32));
          return (network = new LinkNetwork(
            { clock: CLOCK, random, probe, tracer, tls: tls.peer, traffic, startBeat: beats.start },
            side,
          ));
        },
        askMembers: (urls, done) => {
          fetchCluster(urls, tls.peer).then(
            (cluster) => done(null, cluster),
            (error: unknown) => done((error as Error).message, null),
          );
        },
        sha256,
        newBackupId: () => randomBytes(8).toString('hex'),
        newMemberId: (urls) => memberId(urls, String(Math.floor(CLOCK.wallMs() / 1_000))),
        auth,
        process: processView({
          dataDirectory: opened.home.path,
          wantsCertificate: config.clientTls?.clientCertAuth ?? false,
          clock: CLOCK,
          metrics: (wanted) => exposition(wanted),
          vars: () => debugVars(view),
          load: (sinceMs) => telemetry.load.history(sinceMs),
          top: () => top,
        }),
        backupFiles: backupDirectory ?? undefined,
        askHashes: (revision, done) => {
          const others = opened.machine.members.filter(({ id }) => id !== opened.memberId);
          const question = {
            clusterId: opened.clusterId,
            revision,
            timeoutMs: HASH_MS,
            tls: tls.peer,
          };
          void askHashes(others, question, probe).then(done);
        },
        fatal: (message) => end.fatal(message),
        removed: (lastWordsMs) => end.removed(lastWordsMs),
      },
      seams,
    );
    this.#member = member;
    this.#network = network as unknown as LinkNetwork;
    const { replica, watches } = member;
    const view = nodeView(replica, version);
    const gauges = new Gauges(telemetry, replica, view, {
      quotaBytes: config.quotaBytes,
      runtimeVersion: process.version,
      featureGates: config.featureGates,
    });
    const top = new Top({ store: opened.machine.store, watches, clock: CLOCK, traffic });
    const exposition = (wanted: readonly string[] = []): string => {
      gauges.collect();
      return telemetry.exposition(wanted);
    };
    this.#edge = new ClientEdge(
      {
        limits: config.limits,
        cors: config.cors,
        hostWhitelist: config.hostWhitelist,
        extensiveMetrics: config.extensiveMetrics,
        requestTimeoutMs: 5_000 + 2 * config.electionMs,
        warningRequestMs: config.warningRequestMs,
        jsonGateway: config.jsonGateway,
        v2: config.v2,
        consoleFolder: config.console ? CONSOLE_FOLDER : null,
        certificateIsUser: config.clientTls?.clientCertAuth ?? false,
        reusePort: config.reusePort,
      },
      {
        handler: traffic.counted(member.api),
        view,
        probe,
        tracer,
        files: PROCESS_FILES,
        tls: tls.client,
        exposition,
        extension: firstOf(
          topPage(config.debugTop ? top : null),
          config.pprof ? pprofPage() : null,
        ),
      },
    );
    this.#peerHttp = new Http1Server({
      handler: peerHttp(
        () => opened.clusterId,
        () => opened.machine,
        () => versionsJson(view),
      ),
      upgrade: (request, socket, head) => this.#network.handleUpgrade(request, socket, head),
    });
    this.#peerListener = new PortListener({
      protocols: { http1: (socket) => this.#peerHttp.accept(socket), http2: null },
      files: PROCESS_FILES,
      isForPeers: true,
      reusePort: config.reusePort,
      tls: tls.peer,
      // Before the first entry is applied only the flags and the others tell who is a member.
      addressRule: peerAddressRule(config, () => {
        const { machine, known, told } = opened;
        return [...machine.members, ...known, ...told].flatMap(({ peerURLs }) => peerURLs);
      }),
      probe,
    });
    const schedule =
      backupDirectory === null
        ? null
        : new BackupSchedule(config.backupIntervalMs, {
            directory: backupDirectory,
            clock: CLOCK,
            probe,
            isLeader: () => replica.isLeader,
          });
    const alive = {
      nextBeatMs: (stirred: () => void) => member.nextBeatMs(stirred),
      beat: () => {
        const nowMs = CLOCK.monotonicMs();
        member.beat();
        schedule?.tick(nowMs);
        gauges.tick(nowMs);
        beats.pass(nowMs);
      },
    };
    this.#heartbeat = heartbeat(alive, config.heartbeatMs, { clock: CLOCK, probe });
  }

  /**
   * Opens everything; resolves once clients are served. `seams`: what a test build comes between;
   * `featureSupported`: what this build can apply under.
   */
  static async start(
    config: NodeConfig,
    telemetry: Telemetry,
    end: NodeEnd,
    seams: Seams | null = null,
    tracer: Tracer | null = null,
    featureSupported = FEATURE_SUPPORTED,
  ): Promise<ConclaveNode> {
    const { fatal } = end;
    const tls = { client: clientTls(config, telemetry), peer: peerTls(config, telemetry) };
    const secrets = { tls, auth: authPorts(config.auth, CLOCK, telemetry) };
    const ports = {
      probe: telemetry,
      scheduler: SCHEDULER,
      fatal,
      featureSupported,
      peerTls: tls.peer,
    };
    const { listenClientURLs, listenClientHttpURLs, reusePort } = config;
    await checkPortsFree([...listenClientURLs, ...listenClientHttpURLs], reusePort, tls.client);
    const opened = await openMember(config, ports);
    seams?.member(opened);
    if (config.initialCorruptCheck && !opened.born) {
      await checkInitialHash(opened, 5_000 + 2 * config.electionMs, telemetry, tls.peer);
    }
    const node = new ConclaveNode(config, telemetry, opened, end, seams, tracer, secrets);
    await node.#serve();
    return node;
  }

  async #serve(): Promise<void> {
    const { replica, opened } = this.#member;
    this.#telemetry.log('info', opened.born ? 'starting a new member' : 'restarting local member', {
      'cluster-id': hexId(opened.clusterId),
      'local-member-id': hexId(opened.memberId),
      'commit-index': replica.commitIndex,
      name: this.#config.name,
      version: CONCLAVE_VERSION,
      'data-dir': this.#home.path,
    });
    await new Promise<void>((resolve) => this.#member.resume(resolve));
    for (const url of this.#config.listenPeerURLs) {
      await this.#peerListener.listen(url);
      this.#telemetry.log('info', 'serving peer traffic', { address: addressOf(url) });
    }
    for (const url of this.#config.listenMetricsURLs) {
      await this.#edge.listen(url, 'metrics');
      this.#telemetry.log('info', 'serving metrics', { address: addressOf(url) });
    }
    this.#heartbeat.start();
    await published(replica);
    const { listenClientURLs, listenClientHttpURLs } = this.#config;
    const isSplit = listenClientHttpURLs.length > 0;
    for (const url of listenClientURLs) await this.#listen(url, isSplit ? 'grpc' : 'all');
    for (const url of listenClientHttpURLs) await this.#listen(url, 'http');
    // Scripts connect as soon as they see this line, so every listener must be bound first.
    this.#telemetry.log('info', 'ready to serve client requests');
    this.#startFeed();
    if (opened.born && this.#config.allowsWelcome && process.stderr.isTTY) {
      setTimeout(() => this.#welcome(), WELCOME_MS).unref();
    }
  }

  #welcome(): void {
    const [clientUrl] = this.#config.advertiseClientURLs;
    if (clientUrl === undefined) return;
    const searchPath = process.env['PATH'] ?? '';
    const dataDirectory = this.#home.path;
    const text = welcomeText({ dataDirectory, clientUrl, script: __filename, searchPath });
    process.stderr.write(text);
  }

  async #listen(url: string, protocols: 'all' | 'grpc' | 'http'): Promise<void> {
    await this.#edge.listen(url, protocols);
    this.#telemetry.log('info', 'serving client traffic', {
      traffic: protocols === 'all' ? 'grpc+http' : protocols,
      address: addressOf(url),
    });
  }

  /** A reader of the store like any client: nothing here waits for it. */
  #startFeed(): void {
    const { feed, name } = this.#config;
    if (feed === null) return;
    this.#feed = new Feed(feed, {
      handler: this.#member.api,
      probe: this.#telemetry,
      nowMs: () => CLOCK.monotonicMs(),
      name: `${name} ${hexId(this.#member.opened.memberId)}`,
    });
  }

  /** Hands leadership over, drains, closes; under 5 s. */
  async stop(): Promise<void> {
    const { replica } = this.#member;
    const feedStopped = this.#feed?.stop();
    await new Promise<void>((resolve) => replica.handOver(HAND_OVER_MS, resolve));
    await feedStopped;
    await new Promise<void>((resolve) => this.#edge.shutdown(DRAIN_MS, resolve));
    this.#heartbeat.stop();
    this.#peerListener.close();
    const released = this.#released();
    this.#network.close('the member is stopping');
    await new Promise<void>((resolve) => replica.stop(resolve));
    // Everything is flushed: an engine that is still being read may as well end with the process.
    if (await released) await new Promise<void>((resolve) => replica.engine.close(() => resolve()));
    await this.#home.close();
    this.#peerHttp.shutdown(0, () => undefined);
  }

  /** Resolves to whether the engine may be closed: nothing of it is held. */
  #released(): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#telemetry.log('warn', 'shutting down while a snapshot is still being read');
        resolve(false);
      }, CLOSE_MS);
      this.#member.close(() => {
        clearTimeout(timer);
        resolve(true);
      });
    });
  }
}

/** Null: there is none. */
function backupDirectoryOf(
  config: NodeConfig,
  ports: Omit<BackupDirectoryPorts, 'verify'>,
): BackupDirectory | null {
  if (config.backupDir === '') return null;
  const { backupDir: directory, backupIntervalMs: intervalMs, backupRetention: retention } = config;
  return new BackupDirectory(
    { directory, intervalMs, retention },
    { ...ports, verify: verifyBackupInWorker },
  );
}

function published(replica: Replica): Promise<void> {
  return new Promise((resolve) => {
    if (replica.published) return resolve();
    const stop = replica.onLeaderChange(() => {
      if (!replica.published) return;
      stop();
      resolve();
    });
  });
}

function sha256(): Sha256 {
  const hash = createHash('sha256');
  return {
    update: (bytes) => void hash.update(bytes),
    digest: () => new Uint8Array(hash.digest()),
  };
}

/** Pages beyond the edge's own; null: one that was not asked for. */
function firstOf(...pages: readonly (HttpExtension | null)[]): HttpExtension {
  return (...request) => pages.some((page) => page?.(...request) === true);
}

/** As etcd logs it: without the scheme. */
function addressOf(url: string): string {
  return url.replace(/^\w+:\/\//, '');
}

/** The client port is served late, once the member is ready; a port in use should show at once. */
async function checkPortsFree(
  urls: readonly string[],
  reusePort: boolean,
  tls: Tls | null,
): Promise<void> {
  for (const url of urls) {
    if (url.startsWith('unix')) continue;
    const nothing = { http1: null, http2: null };
    const listener = new PortListener({ protocols: nothing, reusePort, tls });
    await listener.listen(url);
    listener.close();
  }
}
