/** The transport for browsers, which use WebSocket for every endpoint. */
import type { Dial } from '../calls/channels.js';
import type { DialOptions } from './dial-options.js';
import { SocketChannel } from './socket-channel.js';
import type { WebSocketLike } from './web-socket.js';

export function dialWith({ dialTimeoutMs }: DialOptions): Dial {
  const { WebSocket } = globalThis as { WebSocket?: new (url: string) => WebSocketLike };
  return (url) => {
    const open = (target: string): WebSocketLike => {
      if (WebSocket === undefined) throw new Error('this runtime has no global WebSocket');
      return new WebSocket(target);
    };
    return new SocketChannel(url, open, dialTimeoutMs);
  };
}
