/** Opens client sockets. Every outgoing TLS connection is verified here. */
import { constants, X509Certificate } from 'node:crypto';
import { connect, isIP, type NetConnectOpts, type Socket } from 'node:net';
import { connect as nodeConnectTls, type ConnectionOptions, type TLSSocket } from 'node:tls';

import { holdUntilVerified } from './tls/hold-until-verified.js';
import { checkHost } from './x509/certificate-rules.js';
import { withIssuers } from './tls/context-certificates.js';
import { parseAnchors } from './x509/verify-chain.js';
import { defaultAnchors, SERVER_CHAINS, verifyPeer } from './tls/verify-peer.js';
import type { Certificate } from './x509/certificate.js';

/** The options of `tls.connect`. They must be passed to `dialTls` or `dialSocket`. */
export interface DialTlsOptions extends ConnectionOptions {
  /** Throws to reject the server. Replaces the verification against `ca` and the host name. */
  readonly verifyServer?: (socket: TLSSocket) => void;
}

/**
 * Returns the socket for an `http:` or `https:` URL. ALPN offers HTTP/2 unless `tls` says otherwise.
 * The caller owns the socket, and can therefore abort a connection attempt.
 */
export function dialSocket(authority: URL, tls: DialTlsOptions = {}): Socket {
  const host = authority.hostname.replace(/^\[|\]$/g, '');
  const isPlain = authority.protocol === 'http:';
  const port = Number(authority.port || (isPlain ? 80 : 443));
  if (isPlain) return connect({ host, port, lookup: tls.lookup });
  const name = isIP(host) === 0 ? { servername: host } : {};
  return dialTls({ ALPNProtocols: ['h2'], ...name, ...tls, host, port });
}

/** Options that make `http.request`, `https.request` or `ws` connect to `url` through `dialSocket`. */
export function httpDialOptions(
  url: URL,
  tls: DialTlsOptions = {},
): {
  defaultPort: number;
  createConnection: (request: { timeout?: number | undefined }) => Socket;
} {
  return {
    defaultPort: url.protocol === 'http:' ? 80 : 443,
    createConnection: ({ timeout = 0 }) =>
      dialSocket(url, { ...tls, ALPNProtocols: ['http/1.1'] })
        .setNoDelay(true)
        .setTimeout(timeout),
  };
}

/**
 * Like `tls.connect`, but verifies the server as Go does. If verification fails, the socket emits
 * 'error' instead of 'secureConnect', and data that was written to it is never sent.
 */
export function dialTls(options: DialTlsOptions): TLSSocket {
  const { session: _neverResumed, verifyServer, ...rest } = options;
  const { rejectUnauthorized = process.env['NODE_TLS_REJECT_UNAUTHORIZED'] !== '0' } = options;
  if (rejectUnauthorized === false) return connectTls(rest);
  // Bun and Deno lack the Node internals that `verifyPeer` reads, so they verify the server themselves.
  const isNode = !('bun' in process.versions || 'deno' in process.versions);
  if (!isNode && verifyServer === undefined)
    return connectTls({ ...rest, rejectUnauthorized: true });
  const { ca, cert, crl, pfx, secureContext } = options;
  // Only OpenSSL can interpret `crl`, and the CAs inside `pfx` or `secureContext`.
  const anchors = !ca || crl || pfx || secureContext ? null : parseAnchors([ca].flat());
  const settings: ConnectionOptions = {
    ...rest,
    ...(anchors && {
      ca: [],
      cert: cert && [cert].flat().map((each) => withIssuers(each, anchors)),
    }),
    secureOptions: (options.secureOptions ?? 0) | constants.SSL_OP_NO_RENEGOTIATION,
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  };
  const socket = SERVER_CHAINS.mustRecord()
    ? SERVER_CHAINS.record(
        (options.socket as Socket | undefined) ?? connect(options as NetConnectOpts),
        'server',
        (stream) => connectTls({ ...settings, socket: stream }),
      )
    : connectTls(settings);
  holdUntilVerified(socket, verifyServer ?? (() => verifyAgainstOptions(socket, options, anchors)));
  return socket;
}

/**
 * The HTTP client of Node 24.24 fails with "socket hang up" if its socket has unread bytes, which it
 * treats as a stale response. Until the handshake ends, they are the server's handshake records.
 */
function connectTls(options: ConnectionOptions): TLSSocket {
  const socket = nodeConnectTls(options);
  const handle = (): object => (socket as { _handle?: object })._handle ?? {};
  const hideRecords = (): boolean => Reflect.set(handle(), 'hasPendingRead', () => false);
  hideRecords();
  // Each address of a host name gets a new handle.
  socket.once('connect', hideRecords);
  return socket.once('secureConnect', () => Reflect.deleteProperty(handle(), 'hasPendingRead'));
}

function verifyAgainstOptions(
  socket: TLSSocket,
  options: ConnectionOptions,
  anchors: readonly Certificate[] | null,
): void {
  const { ca, crl, pfx, secureContext, checkServerIdentity } = options;
  const trusted = ca || crl || pfx || secureContext ? anchors : defaultAnchors(socket, 'server');
  const host = options.servername || options.host || 'localhost';
  const certificate = verifyPeer(socket, 'server', { anchors: trusted, revoked: new Set() });
  if (!checkServerIdentity) return checkHost(certificate, host);
  const error = checkServerIdentity(host, new X509Certificate(certificate.raw).toLegacyObject());
  if (error) throw error;
}
