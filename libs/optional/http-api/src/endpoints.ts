import type { ServerResponse } from 'node:http';
import { type EndpointFactory, sendError } from '@conclave/client-endpoints';
import { EtcdError } from '@conclave/wire';
import { JsonGateway } from './json/json-gateway.js';
import { jsonGatewayLimits } from './json/json-protocol.js';
import { JsonSockets } from './json/json-sockets.js';
import { CLIENT_SOCKET_PATH, ClientSockets, socketLimits } from './socket/client-sockets.js';

/** Serves JSON under `/v3/` (`--enable-grpc-gateway`). */
export const jsonEndpoint: EndpointFactory = ({ limits, services, requests, guard }) => {
  const json = new JsonGateway(limits.derive(jsonGatewayLimits), services, requests);
  const sockets = new JsonSockets(json, guard);
  return {
    handle: (request, response, path) => json.handle(request, response, path),
    upgrade: (request, socket, head) => sockets.handleUpgrade(request, socket, head),
    callCount: () => json.callCount,
    connectionCount: () => sockets.connectionCount,
    shutdown: (graceMs, done) => sockets.shutdown(graceMs, EtcdError.STOPPED, done),
    abort: () => json.endCalls(EtcdError.STOPPED),
  };
};

export const socketEndpoint: EndpointFactory = ({
  limits,
  services,
  requests,
  guard,
  view,
  probe,
}) => {
  const version = (): string => view.versions().server;
  const sockets = new ClientSockets(limits.derive(socketLimits), {
    guard,
    services,
    requests,
    probe,
    version,
  });
  return {
    handle: (_request, response, path) => path === CLIENT_SOCKET_PATH && requireUpgrade(response),
    upgrade: (request, socket, head) => sockets.handleUpgrade(request, socket, head),
    callCount: () => sockets.callCount,
    connectionCount: () => sockets.connectionCount,
    shutdown: (graceMs, done) => sockets.shutdown(graceMs, EtcdError.STOPPED, done),
  };
};

/** Responds to a request for the WebSocket path that is not an upgrade. */
function requireUpgrade(response: ServerResponse): true {
  response.setHeader('Upgrade', 'websocket');
  sendError(response, 426, '426 Upgrade Required: this path accepts only WebSocket connections');
  return true;
}
