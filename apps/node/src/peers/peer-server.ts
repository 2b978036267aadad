import { type NodeView, versionsJson } from '@conclave/client-endpoints';
import { AddressRule, Http1Server, PortListener, parseDialUrl } from '@conclave/sockets';
import { PROCESS_FILES } from '@conclave/telemetry';
import type { NodeContext } from '../node-context.js';
import type { OpenedNode } from '../bootstrap/open-member.js';
import { peerHttp } from './peer-http.js';
import type { LinkNetwork } from './peer-network.js';

/** The peer port. It serves etcd's plain HTTP routes, and passes WebSocket upgrades to the network. */
export class PeerServer {
  readonly #http: Http1Server;
  readonly #listener: PortListener;

  constructor(context: NodeContext, network: LinkNetwork, view: NodeView) {
    const { config, opened } = context;
    this.#http = new Http1Server({
      handler: peerHttp(
        () => opened.clusterId,
        () => opened.machine,
        () => versionsJson(view),
      ),
      upgrade: (request, socket, head) => network.handleUpgrade(request, socket, head),
    });
    this.#listener = new PortListener({
      protocols: { http1: (socket) => this.#http.accept(socket), http2: null },
      files: PROCESS_FILES,
      isForPeers: true,
      reusePort: config.reusePort,
      tls: context.peerTls,
      addressRule: config.peerSkipClientSan ? null : new AddressRule(() => peerHosts(opened)),
      probe: context.telemetry,
    });
  }

  async listen(url: string): Promise<void> {
    await this.#listener.listen(url);
  }

  stopListening(): void {
    this.#listener.close();
  }

  /** Closes the remaining HTTP connections. */
  close(): void {
    this.#http.shutdown(0, () => undefined);
  }
}

/** Until the first entry is applied, the members are known only from the flags or from other members. */
function peerHosts({ machine, known, initialMembers }: OpenedNode): string[] {
  const urls = [...machine.members, ...known, ...initialMembers].flatMap(
    ({ peerURLs }) => peerURLs,
  );
  return urls.flatMap((url) => {
    const target = parseDialUrl(url);
    return target.ok && target.tlsHost !== null ? [target.tlsHost] : [];
  });
}
