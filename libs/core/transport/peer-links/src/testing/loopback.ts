/** Test helpers for links over loopback sockets. */
import { type Server, createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { NO_PROBE, Random } from '@conclave/base';
import { freePorts } from '@conclave/testkit/ports';
import type { LinkIdentity } from '@conclave/wire';
import type { LinkPorts } from '../dialer.js';
import type { LinkServer } from '../link-server.js';
import { DEFAULT_LINK_OPTIONS, type LinkOptions } from '../options.js';

/** Short timeouts that still tolerate a busy machine. */
export const TEST_OPTIONS: LinkOptions = Object.freeze({
  ...DEFAULT_LINK_OPTIONS,
  handshakeMs: 500,
  backoffMs: 10,
  backoffMaxMs: 50,
  failingMs: 200,
  pingMs: 50,
  livenessMs: 2_000,
  closeMs: 50,
  reportMs: 50,
});

export function testPorts(seed = 1): LinkPorts {
  return {
    clock: { monotonicMs: () => performance.now(), wallMs: () => 0 },
    random: new Random(seed),
    probe: NO_PROBE,
  };
}

export function identity(memberId: bigint, clusterId = 7n): LinkIdentity {
  return { clusterId, memberId, incarnation: memberId * 100n, feature: 1, name: `m${memberId}` };
}

/** An HTTP server that passes upgrades to `server` and responds to other requests with 404. */
export class Loopback {
  readonly #http: Server;
  readonly #sockets = new Set<Socket>();

  constructor(server: () => LinkServer) {
    this.#http = createServer((_request, response) => {
      response.statusCode = 404;
      response.end('not here');
    });
    this.#http.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    this.#http.on('upgrade', (request, socket, head) => {
      if (!server().handleUpgrade(request, socket, head)) socket.destroy();
    });
  }

  /** The default port stays reserved after `close`, so a restarted peer can listen on it again. */
  async listen(requestedPort?: number): Promise<string> {
    const port = requestedPort ?? (await freePorts(1))[0];
    return new Promise((resolve, reject) => {
      this.#http.once('error', reject);
      this.#http.listen(port, '127.0.0.1', () => resolve(this.url));
    });
  }

  /** Listens on a Unix socket. */
  listenAt(file: string): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#http.once('error', reject);
      this.#http.listen(file, () => resolve(`unix://${file}`));
    });
  }

  get port(): number {
    return (this.#http.address() as AddressInfo).port;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  /** Resets every connection, like a crashed process, and stops listening. */
  close(): Promise<void> {
    for (const socket of this.#sockets) {
      // Only TCP sockets can be reset.
      if (socket.localPort === undefined) socket.destroy();
      else socket.resetAndDestroy();
    }
    return new Promise((resolve) => this.#http.close(() => resolve()));
  }
}

/**
 * Polls until `condition` holds. The limit counts polls instead of elapsed time, so that it
 * stretches on a busy machine.
 */
