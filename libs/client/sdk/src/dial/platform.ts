/**
 * The transports for Node: gRPC for `http:` and `https:`, and WebSocket for `ws:` and `wss:`. Browser
 * builds replace this module with `platform-browser.ts`.
 */
import type { ConnectionOptions } from 'node:tls';
import { GrpcChannel } from '@conclave/grpc-client';
import { httpDialOptions } from '@conclave/sockets';
import type { ClientOptions } from 'ws';
import type { Dial } from '../calls/channels.js';
import type { DialOptions, TlsOptions } from './dial-options.js';
import { NamedChannel } from './named-channel.js';
import { SocketChannel } from './socket-channel.js';
import type { OpenWebSocket, WebSocketLike } from './web-socket.js';

export function dialWith(options: DialOptions): Dial {
  const { tls, dialTimeoutMs, pingIntervalMs } = options;
  return (url) =>
    new NamedChannel((lookup) => {
      const socket = { ...tls, lookup };
      if (url.startsWith('ws')) return new SocketChannel(url, openWebSocket(socket), dialTimeoutMs);
      return new GrpcChannel(url, {
        connectTimeoutMs: dialTimeoutMs,
        ...(pingIntervalMs === undefined ? {} : { pingIntervalMs }),
        tls: socket as ConnectionOptions,
      });
    });
}

// WebSockets for Node, using `ws`. Unlike the built-in WebSocket, it works on Node 20, accepts TLS
// options, and exposes the response body when a server rejects the upgrade.

const MAX_BODY_CHARS = 300;
const MESSAGE_BYTES_MAX = 5 * 1024 * 1024;
/** A TLS alert about the client certificate does not always arrive before the connection is reset. */
const CONNECTION_RESET =
  'the server closed the connection during the handshake; ' +
  "check the port, the client certificate and the server's log";

export function openWebSocket(tls: TlsOptions | undefined): OpenWebSocket {
  const options = {
    ...tls,
    perMessageDeflate: false,
    maxPayload: MESSAGE_BYTES_MAX,
    followRedirects: false,
  } as ClientOptions;
  // Loaded on demand, because most clients use gRPC.
  const { WebSocket } = require('ws') as typeof import('ws');
  return (url) => {
    const dial = url.startsWith('wss:')
      ? httpDialOptions(new URL(url), tls as ConnectionOptions)
      : {};
    const ws = new WebSocket(url, { ...options, ...dial });
    const explain = (error: NodeJS.ErrnoException): void => {
      if (error.code === 'ECONNRESET') error.message = CONNECTION_RESET;
    };
    ws.once('error', explain);
    ws.once('open', () => ws.off('error', explain));
    ws.once('unexpected-response', (request, response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => (body = (body + chunk).slice(0, MAX_BODY_CHARS)));
      response.once('close', () => {
        request.destroy();
        ws.emit('error', new Error(upgradeErrorMessage(response.statusCode ?? 0, body.trim())));
        ws.terminate();
      });
    });
    return ws as unknown as WebSocketLike;
  };
}

function upgradeErrorMessage(status: number, body: string): string {
  if (status === 404)
    return 'the server has no WebSocket API at this path; for etcd, use http:// or https://';
  return body === '' ? `the server responded with HTTP status ${status}` : body;
}
