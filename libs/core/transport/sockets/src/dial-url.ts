/**
 * Parses and dials `http://host:port`, `https://host:port`, `unix://path` and `unixs://path`. As
 * for listeners, `localhost` means 127.0.0.1.
 */
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';

import { dialTls, type DialTlsOptions } from './dial-socket.js';
import type { Tls } from './tls/tls.js';

export interface DialUrl {
  readonly ok: true;
  /** The value for the Host header. */
  readonly authority: string;
  readonly at: { readonly host: string; readonly port: number } | { readonly path: string };
  /** The host that the server's certificate must be valid for, or null for plaintext. */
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
 * Returns a socket that buffers writes until it is connected. Without `tls`, the server is verified
 * against the default CAs. Throws a `TlsError` while a TLS file is unusable.
 */
export function dial({ at, tlsHost }: DialUrl, tls: Tls | null, lookup?: LookupFunction): Socket {
  const to = { ...at, ...(lookup && { lookup }) };
  if (tlsHost === null) return connect({ ...to, noDelay: true });
  return startTls(to, tlsHost, tls);
}

/** Like `dial`, but over a socket that is already connected. */
export function dialOver(socket: Socket, { tlsHost }: DialUrl, tls: Tls | null): Socket {
  return tlsHost === null ? socket : startTls({ socket }, tlsHost, tls);
}

function startTls(to: DialTlsOptions, tlsHost: string, tls: Tls | null): Socket {
  const servername = isIP(tlsHost) === 0 ? tlsHost : '';
  const trust = tls === null ? { servername, host: tlsHost } : tls.dialOptions(tlsHost);
  const socket = dialTls({ ...trust, ...to, ALPNProtocols: ['http/1.1'] });
  socket.setNoDelay(true);
  return socket;
}
