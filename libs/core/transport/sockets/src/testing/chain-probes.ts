/** Presents a generated chain to a listener or to a dialer, and reports the outcome. */
import { once } from 'node:events';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { createServer, type SecureContextOptions } from 'node:tls';

import { dialTls, type DialTlsOptions } from '../dial-socket.js';
import type { Chain } from './chain-cases.js';

/** Makes OpenSSL send exactly this chain, however weak it is. */
export function presenting({ cert, key }: Chain): SecureContextOptions {
  return { cert, key, ca: [], ciphers: 'DEFAULT:@SECLEVEL=0' };
}

/** Whether the HTTPS server on this loopback port serves a client with this chain. */
export function isServed(port: number, chain: Chain): Promise<boolean> {
  return new Promise((resolve) => {
    const at = { host: '127.0.0.1', port, path: '/version', agent: false };
    get({ ...at, ...presenting(chain), rejectUnauthorized: false }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    }).on('error', () => resolve(false));
  });
}

export interface Dialed {
  readonly error: NodeJS.ErrnoException | null;
  /** Whether the dialer emitted 'secureConnect' or 'data', or the server received any data. */
  readonly hasCommunicated: boolean;
}

/** Dials a server that presents this chain. Both sides write as early as they can. */
export async function dialChain(chain: Chain, options: DialTlsOptions): Promise<Dialed> {
  let [error, hasCommunicated]: [Error | null, boolean] = [null, false];
  const communicated = (): void => void (hasCommunicated = true);
  const server = createServer(presenting(chain), (socket) => {
    socket.on('error', () => socket.destroy()).on('data', communicated);
    socket.end('response');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const accepted = once(server, 'connection');
  const { port } = server.address() as AddressInfo;
  const socket = dialTls({ ...options, host: '127.0.0.1', port });
  socket.on('secureConnect', communicated).on('data', communicated);
  socket.on('error', (each) => (error = each));
  socket.write('secret');
  await Promise.all([accepted, new Promise((closed) => socket.once('close', closed))]);
  await once(server.close(), 'close');
  return { error, hasCommunicated };
}
