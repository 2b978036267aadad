/**
 * A gateway without sockets: the router and its links. The gateway app adds client endpoints and a
 * WebSocket dialer. The simulator supplies its own.
 */
import { type Dial, LinkPool, type RevocationPort } from './members/link-pool.js';
import type { RouterOptions, RouterPorts } from './options.js';
import { Router } from './router.js';

export interface GatewayPorts extends RouterPorts {
  readonly dial: Dial;
  readonly revoked?: RevocationPort;
  /** Called once, when a linked member first reports a leader. */
  ready(): void;
}

export class GatewayCore {
  readonly router: Router;
  readonly links: LinkPool;
  readonly #ports: GatewayPorts;
  #isReady = false;

  /** `endpoints` are the peer URLs of some of the members. */
  constructor(options: RouterOptions, ports: GatewayPorts, endpoints: readonly string[]) {
    this.#ports = ports;
    this.router = new Router(options, ports);
    this.links = new LinkPool(options, ports, endpoints, this.router);
  }

  /** See `Router.tick`. */
  tick(): void {
    this.router.tick();
    if (this.#isReady || !this.router.hasLeader) return;
    this.#isReady = true;
    this.#ports.ready();
  }
}
