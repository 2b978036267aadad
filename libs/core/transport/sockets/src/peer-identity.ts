/** Associates a socket with the identity of its peer, once the certificate has been verified. */
import type { Socket } from 'node:net';

import { peerAt, type PeerIdentity } from '@conclave/base';

const IDENTITY = Symbol('identity');

/** A dual-stack listener reports an IPv4 address in its IPv6 form, which this converts back. */
export function remoteIp(socket: Socket): string | undefined {
  return socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');
}

/** `10.0.0.1:4711`, `[::1]:4711`, or `unix`. */
export function addressOf(socket: Socket): string {
  const [address, port] = [remoteIp(socket), socket.remotePort];
  if (address === undefined) return 'unix';
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

/** Sets the result of `identityOf` for `socket`, which may be an in-process stream. */
export function identify(socket: Socket, identity: PeerIdentity): void {
  (socket as Socket & { [IDENTITY]?: PeerIdentity })[IDENTITY] = identity;
}

/** Includes the certificate's names only if the listener verified it. */
export function identityOf(socket: Socket): PeerIdentity {
  return ((socket as Socket & { [IDENTITY]?: PeerIdentity })[IDENTITY] ??= peerAt(
    addressOf(socket),
  ));
}
