/**
 * WebSockets of Node by `ws`: the same from Node 20 on, with certificates, and with the server's own words
 * when it takes none.
 */
import type { ConnectionOptions } from 'node:tls';
import type { ClientOptions } from 'ws';
import { httpDialOptions } from '@conclave/net';
import type { TlsOptions } from './dial-options.js';
import type { OpenWebSocket, WebSocketLike } from './web-socket.js';

const WORDS_MAX = 300;
const MESSAGE_BYTES_MAX = 5 * 1024 * 1024;
/** Whether a server's word on a certificate arrives before the end of the connection is chance. */
const HUNG_UP =
  'it ended the connection before it answered: ' +
  'is it the right port, a certificate that it trusts? Its log says why';

export function openWebSocket(tls: TlsOptions | undefined): OpenWebSocket {
  const options = {
    ...tls,
    perMessageDeflate: false,
    maxPayload: MESSAGE_BYTES_MAX,
    followRedirects: false,
  } as ClientOptions;
  // Loaded by who needs it: most clients speak gRPC.
  const { WebSocket } = require('ws') as typeof import('ws');
  return (url) => {
    const dial = url.startsWith('wss:')
      ? httpDialOptions(new URL(url), tls as ConnectionOptions)
      : {};
    const ws = new WebSocket(url, { ...options, ...dial });
    const explain = (error: NodeJS.ErrnoException): void => {
      if (error.code === 'ECONNRESET') error.message = HUNG_UP;
    };
    ws.once('error', explain);
    ws.once('open', () => ws.off('error', explain));
    ws.once('unexpected-response', (request, response) => {
      let words = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => (words = (words + piece).slice(0, WORDS_MAX)));
      response.once('close', () => {
        request.destroy();
        ws.emit('error', new Error(refusalText(response.statusCode ?? 0, words.trim())));
        ws.terminate();
      });
    });
    return ws as unknown as WebSocketLike;
  };
}

function refusalText(status: number, words: string): string {
  if (status === 404)
    return 'it takes no sockets of clients; an etcd is reached by http:// or https://';
  return words === '' ? `it answers with HTTP status ${status}` : words;
}
