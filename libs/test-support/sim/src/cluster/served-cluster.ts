/**
 * Three members with a continuous backup, and two gateways, for clients that run outside the simulator.
 * It has no workload and no checker: the caller advances time, injects faults and checks the results.
 */
import { parseAll, parseTimeline, timelinePrefix } from '@conclave/archive';
import {
  type CallHandler,
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  NO_CALL,
  Random,
  Status,
  assertDefined,
} from '@conclave/base';
import { Coverage } from '../coverage.js';
import { ARCHIVE_SETTINGS, drawAccidents, memberSettings } from './accidents/accident-scenario.js';
import { Deployment } from './accidents/deployment.js';
import { TimelineTree } from './accidents/timeline-tree.js';
import { Server, type ServerContext } from './accidents/server.js';
import { SimObjectStore } from './archive/object-store.js';
import { CallConnection } from './network/call-connection.js';
import { linkOptions } from './network/call-link.js';
import { Network } from './network/network.js';
import { SimGateway } from './processes/gateway.js';
import { Host } from './processes/host.js';
import { type DrawnMemberSettings, peerURL } from './processes/member-settings.js';
import { HEALTHY_NETWORK } from './scenario.js';
import { VirtualTime } from './virtual-time.js';
import { Trace } from './trace.js';

export type { Host };

const SWEEP_MS = 50;
const CREDIT_BYTES = 256 * 1024;

/** The contents of the continuous backup at one time. */
export type Backup = ReadonlyMap<string, Uint8Array>;

export class ServedCluster {
  readonly time = new VirtualTime();
  readonly members: readonly Server[];
  readonly gateways: readonly SimGateway[] = [];
  readonly #archive: SimObjectStore;
  readonly #context: ServerContext;

  constructor(
    seed: number,
    print: ((line: string) => void) | null = null,
    settings: Partial<DrawnMemberSettings> = {},
  ) {
    const random = new Random(seed);
    const events = { created() {}, deleted() {} };
    this.#archive = new SimObjectStore(ARCHIVE_SETTINGS, this.time, random.fork(), events);
    const context = (this.#context = this.#newContext(
      random,
      new Trace(this.time, print),
      settings,
    ));
    const initialCluster = [1n, 2n, 3n].map((id) => ({ name: `m${id}`, peerURLs: [peerURL(id)] }));
    const flags = { bootstrap: 'auto-join', backup: 'restore-from' } as const;
    const deployment = new Deployment(0, flags, initialCluster, this.#archive);
    this.members = initialCluster.map(({ name, peerURLs }) => {
      const own = { name, advertisePeerURLs: peerURLs, initialCluster };
      return new Server(context, name, deployment, own, random.fork());
    });
    const { tickMs, electionTicks, fragmentBytesMax } = context.settings;
    const gatewayContext = {
      ...context,
      electionMs: tickMs * electionTicks,
      sharedBytesMax: 0,
      readsAtLeader: undefined,
      fragmentBytesMax,
      isAuthEnabled: () => false,
      endpoints: () => initialCluster.flatMap(({ peerURLs }) => peerURLs),
    };
    this.gateways = [1, 2].map((n) => new SimGateway(gatewayContext, n, 0, random.fork()));
    for (const process of [...this.members, ...this.gateways]) process.start();
    this.#sweep();
  }

  get network(): Network {
    return this.#context.links.network;
  }

  /** Runs the events of the next `ms`. An exception in any process is thrown from here. */
  advance(ms: number): void {
    const end = { isReached: false };
    this.time.after(ms, () => (end.isReached = true));
    while (!end.isReached) this.time.step(Infinity);
  }

  /** While this is true, a restore may wait for an operator to choose a timeline (ADR 21). */
  get lacksFullBackup(): boolean {
    const names = [...this.#archive.objects.keys()];
    const newest = parseAll(names.toSorted(), parseTimeline).at(-1);
    return !newest || !names.some((name) => name.startsWith(timelinePrefix(newest, 'full')));
  }

  backup(): Backup {
    return new Map(this.#archive.objects);
  }

  /** Loses every disk and all writes since `backup`. The members restore it after `downMs`. */
  recover(backup: Backup, downMs: number): void {
    for (const member of this.members) {
      this.time.after(downMs, member.hold());
      member.mount(null);
    }
    this.#archive.objects = new Map(backup);
  }

  /** Starts the host of a client. */
  newHost(name: string): Host {
    const host = new Host(name, 0, this.#context.hostPorts);
    host.start();
    return host;
  }

  /** Returns a channel that connects on demand. `serve` wraps the server's handler. */
  dial(
    client: Host,
    serverName: string,
    serve: (router: CallHandler) => CallHandler,
  ): Channel & { close(): void } {
    const found = [...this.gateways, ...this.members].find(({ host }) => host.name === serverName);
    const { host, handler } = assertDefined(found, 'the name of a gateway or member');
    const options = { creditBytes: CREDIT_BYTES, peer: client.name };
    const { links } = this.#context;
    let open: CallConnection | null = null;
    return {
      open(method, metadata, timeoutMs, events) {
        if (open === null && !host.isUp) {
          client.after(1, () => events.ended(Status.UNAVAILABLE, 'connection refused', 'unsent'));
          return NO_CALL;
        }
        open ??= new CallConnection(
          links,
          client,
          host,
          serve(handler),
          options,
          () => (open = null),
        );
        return endOnCancel(events, (own) =>
          (open as CallConnection).open(method, metadata, timeoutMs, own),
        );
      },
      close: () => open?.connection.break(),
    };
  }

  #newContext(random: Random, trace: Trace, settings: Partial<DrawnMemberSettings>): ServerContext {
    const { time } = this;
    const network = new Network(time, random.fork(), HEALTHY_NETWORK);
    const crashed = (_host: Host, error: unknown): never => {
      throw error;
    };
    return {
      links: { network, time, connections: new Set(), stamp: () => 0 },
      linkOptions: linkOptions(CREDIT_BYTES),
      hostPorts: { time, trace, crashed },
      settings: {
        ...memberSettings(drawAccidents(0, { override: { logEntries: 5_000 } })),
        segmentBytes: 256 * 1024,
        ...settings,
      },
      replaceDeadMs: 0,
      events: {
        choosing: () => () => undefined,
        creating() {},
        replaced() {},
        exiting() {},
        logged() {},
        reported: (server) => this.gateways.forEach((gateway) => gateway.report(server)),
      },
      trace,
      coverage: new Coverage(),
      tree: new TimelineTree(),
      acknowledged() {},
      at: (url) => this.members.find((member) => member.url === url && member.host.isUp),
    };
  }

  #sweep(): void {
    for (const connection of this.#context.links.connections) connection.sweep();
    this.time.after(SWEEP_MS, () => this.#sweep());
  }
}

/** A real channel also ends a canceled call, which the simulator's own clients do not need. */
function endOnCancel(
  events: ClientCallEvents,
  open: (events: ClientCallEvents) => ClientCall,
): ClientCall {
  let isOver = false;
  const ended: ClientCallEvents['ended'] = (...end) => {
    if (isOver) return;
    isOver = true;
    events.ended(...end);
  };
  const call = open({
    message: (bytes) => events.message(bytes),
    drained: () => events.drained(),
    ended,
  });
  const cancel = (): void => {
    call.cancel();
    ended(Status.CANCELLED, 'context canceled', 'handler');
  };
  return { ...call, cancel };
}
