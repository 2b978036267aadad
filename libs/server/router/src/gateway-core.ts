/**
 * A gateway without its sockets: the router, and the links that it routes over. The gateway app puts a
 * client edge before it and dials by WebSocket; the simulator dials in a world of its own.
 */
import { type Dial, LinkPool } from './members/link-pool.js';
import type { RouterOptions, RouterPorts } from './options.js';
import { Router } from './router.js';

export interface GatewayPorts extends RouterPorts {
  readonly dial: Dial;
  /** For the first time a member that knows a leader is linked. */
  ready(): void;
}

export class GatewayCore {
  readonly router: Router;
  readonly links: LinkPool;
  readonly #ports: GatewayPorts;
  #isReady = false;

  /** `endpoints`: peer URLs of some members. */
  constructor(options: RouterOptions, ports: GatewayPorts, endpoints: readonly string[]) {
    this.#ports = ports;
    this.router = new Router(options, ports);
    this.links = new LinkPool(options, ports, endpoints, this.router);
  }

  /** To be called every `tickMs`. */
  tick(): void {
    this.router.tick();
    if (this.#isReady || !this.router.hasLeader) return;
    this.#isReady = true;
    this.#ports.ready();
  }
}
