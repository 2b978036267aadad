/** A gateway process that runs the production router and links. It has no persistent state. */
import {
  type CallHandler,
  NO_PROBE,
  type Probe,
  type Random,
  Status,
  rejectCall,
} from '@conclave/base';
import { GatewayCore, gatewayOptions } from '@conclave/gateway';
import type { PeerMember } from '../network/peer-network.js';
import { type DialContext, SimDial } from './gateway-dial.js';
import { Host, type HostPorts } from './host.js';

export interface GatewayContext extends DialContext {
  readonly hostPorts: HostPorts;
  readonly electionMs: number;
  /** The buffer limit for shared watches. 0 selects the production default. */
  readonly sharedBytesMax: number;
  /** Undefined selects the production default. */
  readonly readsAtLeader: number | undefined;
  /** The same value as on the members. */
  readonly fragmentBytesMax: number;
  /** According to the last entry that any member applied. For coverage only. */
  isAuthEnabled(): boolean;
  /** Returns the peer URLs for the command line of a gateway that starts now. */
  endpoints(): readonly string[];
}

/** A gateway or member that clients can connect to. */
export interface Endpoint {
  readonly host: Host;
  readonly handler: CallHandler;
  readonly isServing: boolean;
}

export class SimGateway implements Endpoint {
  readonly host: Host;
  readonly handler: CallHandler;
  readonly #context: GatewayContext;
  readonly #random: Random;
  #core: GatewayCore | null = null;
  #dials: SimDial[] = [];

  constructor(context: GatewayContext, number: number, driftPpm: number, random: Random) {
    this.#context = context;
    this.#random = random;
    this.host = new Host(`g${number}`, driftPpm, context.hostPorts);
    this.handler = {
      open: (call) => {
        const router = this.#core?.router;
        if (router !== undefined) return router.open(call);
        return rejectCall(call, Status.UNAVAILABLE, 'connection refused');
      },
      unary: (headers) => this.#core?.router.unary(headers) ?? null,
    };
  }

  get isServing(): boolean {
    return this.#core !== null;
  }

  start(): void {
    const { host } = this;
    if (host.isUp) return;
    host.start();
    const context = this.#context;
    const usual = gatewayOptions(context.electionMs);
    const sharedBytesMax = context.sharedBytesMax || usual.sharedBytesMax;
    const { fragmentBytesMax, readsAtLeader = usual.readsAtLeader } = context;
    const options = {
      ...usual,
      idleProgressMs: 3_000,
      sharedBytesMax,
      readsAtLeader,
      fragmentBytesMax,
      // Simulated clients rarely send requests in the same event-loop iteration.
      readsBeforeCache: 0,
      cacheBytesMax: 64 * 1024,
    };
    const core = new GatewayCore(
      options,
      {
        clock: host.clock,
        scheduler: host.scheduler,
        random: this.#random.fork(),
        probe: this.#probe(),
        dial: (url, owner) => {
          const dial = new SimDial(context, host, url, owner);
          this.#dials = [...this.#dials.filter((one) => !one.isClosed), dial];
          return dial;
        },
        ready: () => context.hostPorts.trace.note(host.name, 'is ready'),
      },
      context.endpoints(),
    );
    this.#core = core;
    host.every(options.tickMs, () => core.tick());
  }

  /** Returns a probe that turns selected metrics into coverage counters. */
  #probe(): Probe {
    const { coverage } = this.#context;
    return {
      ...NO_PROBE,
      count: (name, amount = 1) => {
        if (name === 'etcd_grpc_proxy_events_coalescing_total' && amount > 0) {
          coverage.count('event of a shared watch');
        }
        if (name === 'conclave_router_reads_at_followers_total') {
          coverage.count('reads at a follower');
        }
        if (name === 'conclave_router_gets_kept_total' && amount > 0) {
          coverage.count('get of what a gateway kept');
          if (this.#context.isAuthEnabled()) coverage.count('cached get with authentication');
        }
      },
    };
  }

  crash(): void {
    this.host.kill();
    this.#core = null;
    this.#dials = [];
  }

  /** Whether the gateway dials one of these members, and can therefore discover the others. */
  knowsOneOf(ids: readonly bigint[]): boolean {
    const known = this.#dials.map((dial) => !dial.isClosed && this.#context.at(dial.url)?.id);
    return ids.some((id) => known.includes(id));
  }

  /** Sends a member's changed status. Runs in the member's process. */
  report(member: PeerMember): void {
    for (const dial of this.#dials) dial.report(member);
  }
}
