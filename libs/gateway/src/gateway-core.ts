/**
 * A gateway without sockets: the router and its links. The gateway app adds client endpoints and a
 * WebSocket dialer. The simulator supplies its own.
 */
import { type MemoryHost, MemoryLedger, fixedMemory } from '@conclave/memory';
import { LinkPool } from './members/link-pool.js';
import type { Dial, RevocationPort } from './members/link-ports.js';
import type { RouterOptions, RouterPorts } from './options.js';
import { Router } from './router.js';

/** The measured heap for a watch stream and its stream to a member. Other streams need less. */
const STREAM_BYTES = 4_350;
/** A request is retained for a retry, while its frames are sent. */
const REQUEST_COPIES = 2;
const NO_STATE = { heapBytes: 0, nativeBytes: 0 };

export interface GatewayPorts extends RouterPorts {
  /** Unlimited by default. */
  readonly memoryHost?: MemoryHost;
  readonly dial: Dial;
  readonly revoked?: RevocationPort;
  /** Called once, when a linked member first reports a leader. */
  ready(): void;
}

export class GatewayCore {
  readonly router: Router;
  readonly links: LinkPool;
  /** The host must pass it to the client endpoints, which charge it. */
  readonly ledger: MemoryLedger;
  readonly #ports: GatewayPorts;
  #isReady = false;

  /** `endpoints` are the peer URLs of some of the members. */
  constructor(options: RouterOptions, ports: GatewayPorts, endpoints: readonly string[]) {
    this.#ports = ports;
    this.router = new Router(options, ports);
    this.ledger = new MemoryLedger({
      host: ports.memoryHost ?? fixedMemory(),
      scheduler: ports.scheduler,
      probe: ports.probe,
      state: () => NO_STATE,
      responses: this.router.responses,
      requestCopies: REQUEST_COPIES,
      streamBytes: STREAM_BYTES,
    });
    for (const cache of this.router.caches) this.ledger.caches.add(cache);
    this.links = new LinkPool(options, ports, endpoints, this.router);
  }

  /** See `Router.tick`. */
  tick(): void {
    this.router.tick();
    this.ledger.poll(this.#ports.clock.monotonicMs());
    if (this.#isReady || !this.router.hasLeader) return;
    this.#isReady = true;
    this.#ports.ready();
  }
}
