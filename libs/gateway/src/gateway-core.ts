/**
 * A gateway without sockets: the router and its links. The gateway app adds client endpoints and a
 * WebSocket dialer. The simulator supplies its own.
 */
import { type MemoryCapacity, UNLIMITED_MEMORY } from '@conclave/base';
import { ClientBudget } from '@conclave/overload';
import { LinkPool } from './members/link-pool.js';
import type { Dial, RevocationPort } from './members/link-ports.js';
import type { RouterOptions, RouterPorts } from './options.js';
import { Router } from './router.js';

/** The measured heap for a watch stream and its stream to a member. Other streams need less. */
const STREAM_BYTES = 3_650;

export interface GatewayPorts extends RouterPorts {
  /** The memory for clients and the router's caches. Unlimited by default. */
  readonly memoryCapacity?: MemoryCapacity;
  readonly dial: Dial;
  readonly revoked?: RevocationPort;
  /** Called once, when a linked member first reports a leader. */
  ready(): void;
}

export class GatewayCore {
  readonly router: Router;
  readonly links: LinkPool;
  /** The host must pass it to the client endpoints, which charge it. */
  readonly clients: ClientBudget;
  readonly #ports: GatewayPorts;
  #isReady = false;

  /** `endpoints` are the peer URLs of some of the members. */
  constructor(options: RouterOptions, ports: GatewayPorts, endpoints: readonly string[]) {
    this.#ports = ports;
    this.router = new Router(options, ports);
    const capacity = ports.memoryCapacity ?? UNLIMITED_MEMORY;
    this.clients = new ClientBudget({
      capacity,
      stateShare: () => 0,
      cachedBytes: () => this.router.cachedBytes,
      streamBytes: STREAM_BYTES,
      probe: ports.probe,
    });
    this.links = new LinkPool(options, ports, endpoints, this.router);
  }

  /** See `Router.tick`. */
  tick(): void {
    this.router.tick();
    this.clients.poll(this.#ports.clock.monotonicMs());
    if (this.#isReady || !this.router.hasLeader) return;
    this.#isReady = true;
    this.#ports.ready();
  }
}
