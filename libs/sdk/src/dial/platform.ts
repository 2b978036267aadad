/**
 * The transports for Node: gRPC for `http:` and `https:`, and WebSocket for `ws:` and `wss:`. Browser
 * builds replace this module with `platform-browser.ts`.
 */
import type { ConnectionOptions } from 'node:tls';
import { GrpcChannel } from '@conclave/grpc';
import type { Dial } from '../calls/channels.js';
import type { DialOptions } from './dial-options.js';
import { openWebSocket } from './node-web-socket.js';
import { SocketChannel } from './socket-channel.js';

export function dialWith(options: DialOptions): Dial {
  const { tls, dialTimeoutMs, pingIntervalMs } = options;
  return (url) => {
    if (url.startsWith('ws')) return new SocketChannel(url, openWebSocket(tls), dialTimeoutMs);
    return new GrpcChannel(url, {
      connectTimeoutMs: dialTimeoutMs,
      ...(pingIntervalMs === undefined ? {} : { pingIntervalMs }),
      ...(tls === undefined ? {} : { tls: tls as ConnectionOptions }),
    });
  };
}
