/**
 * The TLS handshakes of one listener. They have a deadline and a limit on their number; at the limit, the
 * oldest one is dropped if it has stalled.
 *
 * If a client certificate is required, nothing is read from a connection until the certificate has
 * been verified. This uses `TLSSocket` directly because `tls.Server` either enforces OpenSSL's result
 * or stops sending the "certificate required" alert.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

import { type PeerIdentity, type Probe, timerMs } from '@conclave/base';

import { type AddressRule } from './address-rule.js';
import { closeWithHttpError } from '../close-with-http-error.js';
import { addressOf, identify } from '../peer-identity.js';
import { PresentedChains } from './peer-chain.js';
import type { Tls, TlsContext } from './tls.js';
import { AccessError } from '../x509/verify-chain.js';
import type { Certificate } from '../x509/certificate.js';

export interface HandshakeOptions {
  readonly alpn: readonly string[];
  readonly deadlineMs: number;
  readonly handshakesMax: number;
  /** If set, a certificate must be valid for the peer's address. */
  readonly addressRule: AddressRule | null;
}

export interface HandshakePorts {
  accepted(socket: TLSSocket, peer: PeerIdentity): void;
  /** Must be rate-limited. */
  log: Probe['log'];
}

/** A handshake younger than this is never evicted. */
const EVICTION_AGE_MS = 1_000;
const DISCONNECTED = 'the client disconnected during the TLS handshake';
const NO_CERTIFICATE = "tls: client didn't provide a certificate";

interface PendingHandshake {
  readonly socket: Socket;
  readonly sinceMs: number;
}

export class Handshakes {
  readonly #tls: Tls;
  readonly #options: HandshakeOptions;
  readonly #ports: HandshakePorts;
  /** Keyed by address, oldest first. */
  readonly #open = new Map<string, PendingHandshake>();
  readonly #chains = new PresentedChains();

  constructor(tls: Tls, options: HandshakeOptions, ports: HandshakePorts) {
    this.#tls = tls;
    this.#options = options;
    this.#ports = ports;
  }

  /** Takes ownership of a socket whose next byte starts the ClientHello. */
  accept(socket: Socket): void {
    const context = this.#tls.serverContext();
    // Without a context, a file is unusable, which has been logged.
    if (context !== null && this.#admit(socket)) this.#handshake(socket, context);
    else socket.destroy();
  }

  close(): void {
    for (const { socket } of this.#open.values()) socket.destroy();
    this.#open.clear();
  }

  /** Returns false if too many handshakes are in progress. */
  #admit(socket: Socket): boolean {
    const address = addressOf(socket);
    const nowMs = performance.now();
    if (this.#open.size >= this.#options.handshakesMax && !this.#evictOldest(nowMs)) {
      this.#logRejection(address, 'too many concurrent TLS handshakes');
      return false;
    }
    this.#open.set(address, { socket, sinceMs: nowMs });
    // Deferred, so that the TLS socket can report a more specific error first.
    socket.once('close', () => setImmediate(() => this.#failed(socket, address, DISCONNECTED)));
    return true;
  }

  #evictOldest(nowMs: number): boolean {
    for (const [address, { socket, sinceMs }] of this.#open) {
      if (nowMs - sinceMs < EVICTION_AGE_MS) return false;
      this.#open.delete(address);
      this.#logRejection(
        address,
        'slow TLS handshake aborted because other connections are waiting',
      );
      socket.destroy();
      return true;
    }
    return false;
  }

  #handshake(plain: Socket, context: TlsContext): void {
    const address = addressOf(plain);
    const { requiresClientCertificate } = this.#tls;
    const secure = (stream: Duplex): TLSSocket =>
      new TLSSocket(stream, {
        isServer: true,
        secureContext: context.secureContext,
        ALPNProtocols: [...this.#options.alpn],
        requestCert: requiresClientCertificate,
        // Without a `tls.Server`, this only makes OpenSSL reject a client that has no certificate.
        rejectUnauthorized: requiresClientCertificate,
      });
    const chains = this.#chains;
    const socket = chains.mustRecord() ? chains.record(plain, 'client', secure) : secure(plain);
    const fail = (reason: string): void => {
      this.#failed(plain, address, reason, socket);
      socket.destroy();
    };
    const onEnd = (): void => fail(DISCONNECTED);
    const deadlineMs = timerMs(this.#options.deadlineMs);
    const deadline = setTimeout(() => fail('the TLS handshake timed out'), deadlineMs);
    // Without a `tls.Server`, protocol errors after the handshake are only emitted as '_tlsError'.
    for (const event of ['error', '_tlsError'])
      socket.on(event, (error) => fail(describeTlsError(error)));
    socket.once('end', onEnd);
    socket.once('close', () => clearTimeout(deadline));
    socket.once('secure', () => {
      clearTimeout(deadline);
      socket.off('end', onEnd);
      this.#open.delete(address);
      if (requiresClientCertificate) this.#verify(socket, address, context);
      else this.#ports.accepted(socket, { address, certificate: null });
    });
  }

  /** Logs the first failure of a handshake that is in progress. */
  #failed(plain: Socket, address: string, reason: string, socket?: TLSSocket): void {
    if (this.#open.get(address)?.socket !== plain) return;
    this.#open.delete(address);
    this.#logRejection(address, reason, socket);
  }

  #verify(socket: TLSSocket, address: string, context: TlsContext): void {
    let certificate: Certificate;
    try {
      certificate = this.#tls.verify(socket, 'client', context, this.#chains);
    } catch (error) {
      if (error instanceof AccessError) return this.#sendForbidden(socket, address, error.message);
      // An untrusted client receives nothing, not even the reason.
      this.#logRejection(address, (error as Error).message, socket);
      return void socket.destroy();
    }
    const { commonName, altNames } = certificate;
    const peer = { address, certificate: { commonName, hostnames: altNames.dns } };
    const { addressRule } = this.#options;
    const accept = (): void => {
      socket.authorized = true;
      identify(socket, peer);
      this.#ports.accepted(socket, peer);
    };
    if (addressRule === null) return accept();
    // A TCP socket that was reset has no address either, and must not pass as a Unix socket.
    const { remoteAddress = '' } = socket;
    if (remoteAddress === '' && address !== 'unix') return void socket.destroy();
    addressRule.check(certificate, remoteAddress, (reason) => {
      if (socket.destroyed) return;
      if (reason === null) accept();
      else this.#sendForbidden(socket, address, reason);
    });
  }

  #sendForbidden(socket: TLSSocket, address: string, reason: string): void {
    this.#logRejection(address, reason, socket);
    closeWithHttpError(socket, '403 Forbidden', reason);
  }

  /** Logs the same message as etcd. */
  #logRejection(address: string, error: string, socket?: TLSSocket): void {
    const servername = (socket as { servername?: unknown } | undefined)?.servername;
    const name = typeof servername === 'string' ? servername : '';
    this.#ports.log('warn', 'rejected connection', {
      'remote-addr': address,
      'server-name': name,
      error,
    });
  }
}

/** A client reports its errors as TLS alerts, which Go and etcd call remote errors. */
function describeTlsError(error: NodeJS.ErrnoException & { reason?: string }): string {
  const { code, reason = '' } = error;
  const alert = /alert (.+)$/.exec(reason);
  if (alert !== null) return `remote error: tls: ${alert[1]}`;
  if (code === 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE') return NO_CERTIFICATE;
  if (code === 'ECONNRESET') return DISCONNECTED;
  return `tls: ${reason || error.message}`;
}
