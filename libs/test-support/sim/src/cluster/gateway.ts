/**
 * A gateway: the router and links of production, and clients in front. It keeps nothing over the death of its
 * process.
 */
import {
  type CallHandler,
  NO_PROBE,
  type Probe,
  type Random,
  Status,
  rejectCall,
} from '@conclave/base';
import { GatewayCore, gatewayOptions } from '@conclave/router';
import { type DialWorld, SimDial } from './gateway-dial.js';
import { Host, type HostPorts } from './host.js';
import type { SimMember } from './member.js';

export interface GatewayWorld extends DialWorld {
  readonly hostPorts: HostPorts;
  readonly electionMs: number;
  /** What is kept for clients that share a watch; 0: as production has it. */
  readonly sharedBytesMax: number;
  /** Undefined: as production has it. */
  readonly readsAtLeader: number | undefined;
  /** As members have it. */
  readonly fragmentBytesMax: number;
  /** According to the last entry that any member applied. For coverage only. */
  isAuthEnabled(): boolean;
  /** Peer URLs that a gateway started now is told of on its command line. */
  endpoints(): readonly string[];
}

/** Something clients connect to: a gateway, or a member's own edge. */
export interface Endpoint {
  readonly host: Host;
  readonly handler: CallHandler;
  readonly isServing: boolean;
}

export class SimGateway implements Endpoint {
  readonly host: Host;
  readonly handler: CallHandler;
  readonly #world: GatewayWorld;
  readonly #random: Random;
  #core: GatewayCore | null = null;
  #dials: SimDial[] = [];

  constructor(world: GatewayWorld, number: number, driftPpm: number, random: Random) {
    this.#world = world;
    this.#random = random;
    this.host = new Host(`g${number}`, driftPpm, world.hostPorts);
    this.handler = {
      open: (call) => {
        const router = this.#core?.router;
        if (router !== undefined) return router.open(call);
        return rejectCall(call, Status.UNAVAILABLE, 'connection refused');
      },
    };
  }

  get isServing(): boolean {
    return this.#core !== null;
  }

  start(): void {
    const { host } = this;
    if (host.isUp) return;
    host.start();
    const world = this.#world;
    const usual = gatewayOptions(world.electionMs);
    const sharedBytesMax = world.sharedBytesMax || usual.sharedBytesMax;
    const { fragmentBytesMax, readsAtLeader = usual.readsAtLeader } = world;
    const options = {
      ...{ ...usual, idleProgressMs: 3_000 },
      ...{ sharedBytesMax, readsAtLeader, fragmentBytesMax },
      // Few clients of a run ever come in the same turn.
      ...{ readsBeforeCache: 0, cacheBytesMax: 64 * 1024 },
    };
    const core = new GatewayCore(
      options,
      {
        clock: host.clock,
        scheduler: host.scheduler,
        random: this.#random.fork(),
        probe: this.#probe(),
        dial: (url, owner) => {
          const dial = new SimDial(world, host, url, owner);
          this.#dials = [...this.#dials.filter((one) => !one.isClosed), dial];
          return dial;
        },
        ready: () => world.hostPorts.trace.note(host.name, 'is ready'),
      },
      world.endpoints(),
    );
    this.#core = core;
    host.every(options.tickMs, () => core.tick());
  }

  /** What is worth counting of what it tells. */
  #probe(): Probe {
    const { coverage } = this.#world;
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
          if (this.#world.isAuthEnabled()) coverage.count('cached get with authentication');
        }
      },
    };
  }

  crash(): void {
    this.host.kill();
    this.#core = null;
    this.#dials = [];
  }

  /** True if it knows one of these, so that it can hear of the others. */
  knowsOneOf(ids: readonly bigint[]): boolean {
    const known = this.#dials.map((dial) => !dial.isClosed && this.#world.at(dial.url)?.id);
    return ids.some((id) => known.includes(id));
  }

  /** A member has something new to say of itself; runs in the member's process. */
  report(member: SimMember): void {
    for (const dial of this.#dials) dial.report(member);
  }
}
