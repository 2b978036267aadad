/**
 * Connects the client endpoints to the router and its links (`GatewayCore`), with the real clock
 * and sockets. A gateway has no durable state.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { AccessLog, GatewayTokenUsers } from '@conclave/access-log';
import { consoleEndpoint } from '@conclave/console-server';
import { jsonEndpoint, plainEndpoint, socketEndpoint } from '@conclave/http-api';
import {
  type CallHandler,
  Random,
  type Tracer,
  type PollLoop,
  type Pollable,
} from '@conclave/base';
import { gatewayPlan } from '@conclave/memory';
import { GatewayCore, type RouterOptions, gatewayOptions } from '@conclave/gateway';
import { MemberFinder } from '@conclave/discovery';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { Feed } from '@conclave/feed';
import {
  DEFAULT_LINK_OPTIONS,
  type MemberSettings,
  whenDrained,
  SharedBeats,
} from '@conclave/peer-links';
import { callOnce } from '@conclave/sockets';
import { AuthService } from '@conclave/wire';
import { v2Endpoint } from '@conclave/v2-http';
import { gatewayDial } from './gateway-dial.js';
import {
  SYSTEM_CLOCK,
  SYSTEM_SCHEDULER,
  logListening,
  messageBytesMax,
  notifyStatus,
  loadSocketCalls,
  reportTlsSettings,
  heartbeat,
  memoryHost,
} from '@conclave/process';
import { PROCESS_FILES, type Telemetry } from '@conclave/telemetry';
import { withAdvertisedUrls } from './advertised-urls.js';
import { ClusterView } from './cluster-view.js';
import { type GatewayConfig, tokenClients } from './config.js';
import { GatewayTls } from './gateway-tls.js';
import { LearnedSettings } from './learned-settings.js';

/** Shutdown waits at most this long for the write sessions to be closed. */
const CLOSE_SESSIONS_MS = 500;
/** The time to remove the keys of the `Lock` and `Campaign` calls that the shutdown has ended. */
const LEAVE_QUEUES_MS = 2_000;
const AUTH_STATUS_MS = 2_000;
const DRY_RUN_ATTEMPTS = 3;

/** IDs use the system's entropy for all 64 bits. Jitter needs only a seeded generator. */
function createRandom(): { uint64(): bigint; fraction(): number } {
  const jitter = new Random(randomBytes(4).readUInt32LE());
  return {
    uint64: () => randomBytes(8).readBigUInt64LE(),
    fraction: () => jitter.fraction(),
  };
}

function routerOptions({ memory }: GatewayConfig, settings: MemberSettings): RouterOptions {
  return {
    ...gatewayOptions(settings.electionMs),
    fragmentBytesMax: messageBytesMax(settings.maxRequestBytes),
    cacheBytesMax: memory.readCacheBytes,
    permissionBytesMax: memory.permissionCacheBytes,
    responseBytesMax: memory.responseBytes,
    sharedBytesMax: memory.sharedWatchBytes,
  };
}

/** The links' pings use the router's wake-ups. */
function periodicWork(core: GatewayCore, beats: SharedBeats): Pollable {
  return {
    nextPollMs: (wake) => core.router.nextTickMs(wake),
    poll() {
      core.tick();
      beats.pass(SYSTEM_CLOCK.monotonicMs());
    },
  };
}

export class Gateway {
  readonly #config: GatewayConfig;
  readonly #telemetry: Telemetry;
  readonly #core: GatewayCore;
  readonly #endpoints: ClientEndpoints;
  readonly #view: ClusterView;
  readonly #loop: PollLoop;
  readonly #accessLog: AccessLog | null;
  #feed: Feed | null = null;
  readonly #finders: readonly MemberFinder[];
  readonly #clientUrls: string[] = [];
  #isListening = false;
  #isLinked = false;

  private constructor(config: GatewayConfig, telemetry: Telemetry, tracer: Tracer | null) {
    this.#config = config;
    this.#telemetry = telemetry;
    this.#accessLog = config.accessLog && AccessLog.open(config.accessLog, telemetry);
    const learning = { given: config.givenSettings, memoryBytes: config.memoryLimit.bytes };
    const settings = new LearnedSettings(learning, telemetry, (changed) => {
      Object.assign(options, routerOptions(config, changed));
      this.#endpoints.setLimits(messageBytesMax(changed.maxRequestBytes), options.requestTimeoutMs);
    });
    const options = routerOptions(config, settings.current);
    const ports = {
      clock: SYSTEM_CLOCK,
      scheduler: SYSTEM_SCHEDULER,
      random: createRandom(),
      probe: telemetry,
    };
    const tls = new GatewayTls(config, telemetry);
    const links = { ...DEFAULT_LINK_OPTIONS, windowGrowthBytes: config.memory.responseBytes >> 3 };
    const beats = new SharedBeats();
    const dial = gatewayDial(
      links,
      { ...ports, tls: tls.peers, certificates: tls, settings, telemetry, startBeat: beats.start },
      config.name,
    );
    const memory = { memoryHost: memoryHost(gatewayPlan) };
    const corePorts = { ...ports, ...memory, dial, ready: () => this.#ready(), revoked: tls };
    const core = (this.#core = new GatewayCore(options, corePorts, config.endpoints));
    this.#view = new ClusterView(core.router, core.links);
    this.#loop = heartbeat(periodicWork(core, beats), options.silentMs, ports);
    this.#loop.start();
    this.#finders = tokenClients(config.discovery).map(
      (client) =>
        new MemberFinder(client, {
          probe: telemetry,
          found: (urls, clusterId) => core.links.suggest(urls, clusterId),
          isLinked: () => core.links.size > 0,
        }),
    );
    if (this.#finders.length > 0) core.links.expectDiscovery();
    this.#endpoints = new ClientEndpoints(
      {
        ...config,
        advertiseClientURLs: config.advertiseClientUrls,
        requestTimeoutMs: options.requestTimeoutMs,
        certificateIsUser: config.clientTls?.clientCertAuth ?? false,
      },
      {
        handler: this.#clientHandler(),
        ledger: core.ledger,
        view: this.#view,
        probe: telemetry,
        tracer,
        files: PROCESS_FILES,
        socketCalls: loadSocketCalls(),
        tls: tls.clients,
        exposition() {
          tls.refresh();
          return telemetry.exposition();
        },
      },
      [
        socketEndpoint,
        config.console && consoleEndpoint,
        config.jsonGateway && jsonEndpoint,
        config.jsonGateway &&
          plainEndpoint({ subscriberBytesMax: config.memoryLimit.bytes / 2 }, core.ledger.caches),
        config.v2 && v2Endpoint,
      ].filter((endpoint) => endpoint !== false),
    );
  }

  #clientHandler(): CallHandler {
    const { router } = this.#core;
    const logged = this.#accessLog?.observe(router, new GatewayTokenUsers(router)) ?? router;
    return withAdvertisedUrls(logged, this.#config.advertiseClientUrls);
  }

  /** Resolves when the listeners are bound. Throws a `ListenError` if one cannot be. */
  static async start(
    config: GatewayConfig,
    telemetry: Telemetry,
    tracer: Tracer | null = null,
  ): Promise<Gateway> {
    const gateway = new Gateway(config, telemetry, tracer);
    reportTlsSettings(telemetry, 'clients', config.listenClientUrls, config.clientTls);
    for (const url of config.listenClientUrls) {
      const bound = await gateway.#endpoints.listen(url);
      gateway.#clientUrls.push(bound.url);
      logListening(telemetry, 'grpc+http', bound.url);
    }
    for (const url of config.listenMetricsUrls) {
      const bound = await gateway.#endpoints.listen(url, 'metrics');
      logListening(telemetry, 'metrics', bound.url);
    }
    gateway.#isListening = true;
    gateway.#logIfReady();
    return gateway;
  }

  /** Queries the members without listening, and waits until one responds. A dry run gives up with null. */
  static async readsAuthEnabled(
    config: GatewayConfig,
    telemetry: Telemetry,
  ): Promise<boolean | null> {
    const gateway = new Gateway({ ...config, feed: null, accessLog: null }, telemetry, null);
    const { path, response } = AuthService.authStatus;
    for (let attempt = 1; ; attempt++) {
      const reply = await new Promise<Uint8Array | null>((done) =>
        callOnce(
          gateway.#core.router,
          path,
          new Uint8Array(),
          AUTH_STATUS_MS,
          (_code, _text, bytes) => done(bytes),
        ),
      );
      if (reply !== null) return gateway.stop().then(() => response.decode(reply).enabled);
      if (config.dryRun && attempt === DRY_RUN_ATTEMPTS) return gateway.stop().then(() => null);
      telemetry.log('info', 'waiting for a member to report whether authentication is enabled');
      await sleep(AUTH_STATUS_MS);
    }
  }

  /** The client URLs with the ports that were actually bound. */
  get clientUrls(): readonly string[] {
    return this.#clientUrls;
  }

  #ready(): void {
    this.#view.start();
    this.#startFeed();
    this.#isLinked = true;
    this.#logIfReady();
  }

  /** Scripts connect as soon as they see this line, so it waits for both the listeners and the cluster. */
  #logIfReady(): void {
    if (!this.#isListening) return;
    if (!this.#isLinked) return notifyStatus('waiting for a connection to a member');
    notifyStatus('serving');
    this.#telemetry.log('info', 'ready to serve client requests', { name: this.#config.name });
  }

  #startFeed(): void {
    const { feed, name } = this.#config;
    if (feed === null) return;
    this.#feed = new Feed(feed, {
      handler: this.#core.router,
      probe: this.#telemetry,
      nowMs: () => performance.now(),
      name: `${name} ${randomBytes(4).toString('hex')}`,
      served: () => this.#core.links.timeline,
    });
  }

  /** Drains calls, closes the write sessions, and then closes the links. */
  async stop(): Promise<void> {
    await this.#feed?.stop();
    await new Promise<void>((done) => this.#endpoints.shutdown(this.#config.shutdownGraceMs, done));
    const hasLeft = (): boolean => this.#core.router.pendingLockWrites === 0;
    await new Promise<void>((done) => whenDrained(hasLeft, LEAVE_QUEUES_MS, done));
    this.#view.stop();
    // The access log needs the links to look up users.
    await this.#accessLog?.close();
    await new Promise<void>((done) => {
      setTimeout(done, CLOSE_SESSIONS_MS);
      this.#core.router.closeSessions(done);
    });
    for (const finder of this.#finders) finder.close();
    this.#core.links.close('the gateway is stopping');
    this.#loop.stop();
  }
}
