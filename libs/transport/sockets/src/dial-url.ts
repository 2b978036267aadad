/**
 * Where a URL that a member, gateway or operator names leads to, and the socket to there: `http://host:port`,
 * `unix://path`, and with TLS `https://host:port`, `unixs://path`. `localhost` is 127.0.0.1, as for listeners.
 */
import { connect, isIP, type Socket } from 'node:net';

import { dialTls } from './dial-socket.js';
import type { Tls } from './tls.js';

export interface DialUrl {
  readonly ok: true;
  /** `host:port` as a request names it. */
  readonly authority: string;
  readonly at: { readonly host: string; readonly port: number } | { readonly path: string };
  /** Whom the certificate there must be for; null: plain text is spoken. */
  readonly tlsHost: string | null;
}

export type ParsedDialUrl = DialUrl | { readonly ok: false; readonly text: string };

export function parseDialUrl(url: string): ParsedDialUrl {
  const file = /^(unixs?):\/\/(.*)$/s.exec(url);
  if (file !== null) {
    const [, scheme, path = ''] = file;
    if (path === '') return { ok: false, text: `${url} does not include a socket path` };
    const tlsHost = scheme === 'unixs' ? 'localhost' : null;
    return { ok: true, authority: 'localhost', at: { path }, tlsHost };
  }
  if (!URL.canParse(url)) return { ok: false, text: `${JSON.stringify(url)} is not a valid URL` };
  const { protocol, hostname, port } = new URL(url);
  const isTls = protocol === 'https:';
  if ((protocol !== 'http:' && !isTls) || hostname === '') {
    return { ok: false, text: `${url} does not have the form http://host:port` };
  }
  const host = hostname === 'localhost' ? '127.0.0.1' : hostname;
  const number = port === '' ? (isTls ? 443 : 80) : Number(port);
  const bare = (text: string): string => text.replace(/^\[|\]$/g, '');
  return {
    ok: true,
    authority: `${host}:${number}`,
    at: { host: bare(host), port: number },
    tlsHost: isTls ? bare(hostname) : null,
  };
}

/**
 * A socket that connects to there; what is written before it is open waits. Without `tls` a server is judged
 * by the authorities that Node knows. Throws a `TlsError` while a file of `tls` is broken.
 */
export function dial({ at, tlsHost }: DialUrl, tls: Tls | null): Socket {
  if (tlsHost === null) return connect({ ...at, noDelay: true });
  const servername = isIP(tlsHost) === 0 ? tlsHost : '';
  const trust = tls === null ? { servername, host: tlsHost } : tls.dialOptions(tlsHost);
  const socket = dialTls({ ...trust, ...at, ALPNProtocols: ['http/1.1'] });
  socket.setNoDelay(true);
  return socket;
}
