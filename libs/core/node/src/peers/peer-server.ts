import type { Socket } from 'node:net';
import type { Probe } from '@conclave/base';
import { PLAIN_TEXT, sendBody } from '@conclave/client-endpoints';
import { LINK_VERSION_HEADER, LINK_VERSION_MAX } from '@conclave/peer-links';
import {
  AddressRule,
  Http1Server,
  type Http1ServerOptions,
  PortListener,
  type Tls,
  parseDialUrl,
} from '@conclave/sockets';
import { PROCESS_FILES } from '@conclave/telemetry';
import type { NodeConfig } from '../config/node-config.js';

type Peers = readonly { readonly peerURLs: readonly string[] }[];

/** The peer port. Each response has the link version, which shows a starting member the release. */
export class PeerServer {
  readonly #http: Http1Server;
  readonly #listener: PortListener;

  /** The address of a peer is checked against the hosts of `peers` first. */
  constructor(
    context: { config: NodeConfig; telemetry: Probe; peerTls: Tls | null },
    http: Http1ServerOptions,
    peers: () => Peers,
  ) {
    const { config } = context;
    this.#http = new Http1Server({
      ...http,
      handler: (request, response) => {
        response.setHeader(LINK_VERSION_HEADER, LINK_VERSION_MAX);
        // Only browsers send Origin. A page whose name resolves to this address could otherwise join.
        if (request.headers.origin === undefined) http.handler(request, response);
        else sendBody(response, 403, PLAIN_TEXT, 'web pages may not use the peer port\n');
      },
    });
    this.#listener = new PortListener({
      protocols: { http1: (socket) => this.#http.accept(socket), http2: null },
      files: PROCESS_FILES,
      isForPeers: true,
      reusePort: config.reusePort,
      tls: context.peerTls,
      addressRule: config.peerSkipClientSan ? null : new AddressRule(() => peerHosts(peers())),
      probe: context.telemetry,
    });
  }

  async listen(url: string): Promise<void> {
    await this.#listener.listen(url);
  }

  /** Serves a socket as if this port had accepted it. */
  adopt(socket: Socket): void {
    this.#listener.adopt(socket);
  }

  stopListening(): void {
    this.#listener.close();
  }

  /** Closes the remaining HTTP connections. */
  close(): void {
    this.#http.shutdown(0, () => undefined);
  }
}

function peerHosts(peers: Peers): string[] {
  const urls = peers.flatMap(({ peerURLs }) => peerURLs);
  return urls.flatMap((url) => {
    const target = parseDialUrl(url);
    return target.ok && target.tlsHost !== null ? [target.tlsHost] : [];
  });
}
