import { versionsJson } from '@conclave/client-endpoints';
import type { MemberParts } from '../assemble-member.js';
import type { NodeContext } from '../node-context.js';
import { joinHttp } from './join-http.js';
import { peerHttp } from './peer-http.js';
import { PeerServer } from './peer-server.js';

/** Serves etcd's plain HTTP routes and `/join`, and passes WebSocket upgrades to the network. */
export function memberPeerServer(
  context: NodeContext,
  { member: { autoJoin }, network, view }: MemberParts,
): PeerServer {
  const { config, opened, addresses } = context;
  const routes = peerHttp(
    () => opened.clusterId,
    () => opened.machine,
    () => versionsJson(view),
  );
  const server = new PeerServer(
    context,
    {
      handler: autoJoin
        ? joinHttp(config, addresses, autoJoin.handle.bind(autoJoin), routes)
        : routes,
      upgrade: (request, socket, head) => network.handleUpgrade(request, socket, head),
    },
    // Until the first entry is applied, only the flags and other members list the peers.
    () => [...opened.machine.members, ...opened.known, ...opened.initialMembers],
  );
  network.serveReverseConnections((socket) => server.adopt(socket));
  return server;
}
