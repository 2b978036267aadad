/** Who is at the other end of a socket, noted on the socket once its certificate is judged. */
import type { Socket } from 'node:net';

import { peerAt, type PeerIdentity } from '@conclave/base';

const IDENTITY = Symbol('identity');

/** `10.0.0.1:4711`, `[::1]:4711`, or `unix`. */
export function addressOf(socket: Socket): string {
  const { remoteAddress: address, remotePort: port } = socket;
  if (address === undefined) return 'unix';
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

/** `identityOf` will answer this for `socket`, which need not be one of the network. */
export function identify(socket: Socket, identity: PeerIdentity): void {
  (socket as Socket & { [IDENTITY]?: PeerIdentity })[IDENTITY] = identity;
}

/** With the names of a certificate only if its listener judged it. */
export function identityOf(socket: Socket): PeerIdentity {
  const known = (socket as Socket & { [IDENTITY]?: PeerIdentity })[IDENTITY];
  return known ?? peerAt(addressOf(socket));
}
