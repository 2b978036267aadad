import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import type { ClientOrigin } from '@conclave/base';

export function clientOriginOf({ socket, headers }: IncomingMessage): ClientOrigin {
  const scheme = (socket as Partial<TLSSocket>).encrypted === true ? 'https' : 'http';
  return { url: `${scheme}://${headers.host ?? ''}`, userAgent: headers['user-agent'] ?? '' };
}
