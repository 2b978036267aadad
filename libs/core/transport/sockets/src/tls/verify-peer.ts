/** Verifies the peer of a completed TLS handshake. Every listener and every dialer uses this. */
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';

import { hostAnchors, rotatedAnchors } from './host-store.js';
import { nativeTls, peerLeaf, PresentedChains } from './peer-chain.js';
import {
  AccessError,
  CertificateError,
  type CertificateErrorCode,
  isAnchor,
  type Purpose,
  verifyIssuers,
  verifyLeaf,
} from '../x509/verify-chain.js';
import { type Certificate, parseCertificate } from '../x509/certificate.js';

export interface Trust {
  /** Null selects the trust store of the socket's context, which by default is Node's. */
  readonly anchors: readonly Certificate[] | null;
  /** Serial numbers. */
  readonly revoked: ReadonlySet<bigint>;
}

/** Shared by all dialers. Each listener has its own, so that its clients affect nothing else. */
export const SERVER_CHAINS = new PresentedChains();

/** Returns the peer's certificate, or throws. The caller checks the names in it. */
export function verifyPeer(
  socket: TLSSocket,
  purpose: Purpose,
  trust: Trust,
  presentedChains = SERVER_CHAINS,
): Certificate {
  // A resumed session has no chain to verify. Neither listeners nor dialers offer resumption.
  if (socket.isSessionReused()) {
    throw new CertificateError('CERT_REJECTED', 'tls: session resumption is not supported');
  }
  const leafDer = peerLeaf(socket);
  if (leafDer === null) {
    throw new CertificateError('CERT_REJECTED', `tls: ${purpose} didn't provide a certificate`);
  }
  const nowMs = Date.now();
  const leaf = parse(leafDer);
  verifyLeaf(leaf, purpose, nowMs);
  const { anchors, intermediates } =
    trust.anchors === null
      ? chainFromStore(socket, nowMs)
      : { anchors: trust.anchors, intermediates: [] };
  const verifyPath = (issuers: readonly Certificate[]): void =>
    verifyIssuers(leaf, issuers, anchors, purpose, nowMs);

  if (trust.revoked.size === 0) {
    try {
      verifyPath(intermediates);
      return leaf;
    } catch {
      // The presented chain is needed after all.
    }
  }
  presentedChains.check(socket, purpose, leafDer, (ders) => {
    const issuers = ders.map(parse);
    verifyPath(issuers);
    // A listener appends trusted CAs that are not in its certificate file (`withIssuers`).
    // Ignoring them is safe, because the server need not present them.
    const listed = issuers.filter((each) => purpose === 'client' || !isAnchor(each, anchors));
    checkRevocation([leaf, ...listed], trust);
  });
  return leaf;
}

/**
 * Returns the anchors for a peer if no CA is configured. As in etcd, a client must lead to the host's
 * store, so that Node's public CAs cannot issue users or members on a host that does not trust them.
 * A server may lead to either store.
 */
export function defaultAnchors(socket: TLSSocket, purpose: Purpose): Trust['anchors'] {
  if (purpose === 'server' && !nativeTls(socket).verifyError()) return null;
  const anchors = purpose === 'server' ? [...rotatedAnchors(), ...hostAnchors()] : hostAnchors();
  return anchors.length > 0 ? anchors : null;
}

/** Returns the certificate of a peer that has been verified, or null if it presented none. */
export function peerCertificate(socket: TLSSocket): Certificate | null {
  const der = peerLeaf(socket);
  return der === null ? null : parse(der);
}

function parse(der: Buffer): Certificate {
  try {
    return parseCertificate(der);
  } catch (error) {
    const text = `x509: malformed certificate: ${(error as Error).message}`;
    throw new CertificateError('CERT_REJECTED', text);
  }
}

/** Like etcd, this compares serial numbers only, whichever CA issued the list. */
function checkRevocation(certificates: readonly Certificate[], { revoked }: Trust): void {
  const serial = certificates.find((certificate) => revoked.has(certificate.serial))?.serial;
  if (serial === undefined) return;
  throw new AccessError('CERT_REVOKED', `certificate serial ${serial.toString(16)} revoked`);
}

/** Throws unless OpenSSL also accepted the chain, using the trust store of the socket's context. */
function checkOpenSslResult(socket: TLSSocket): void {
  const error = nativeTls(socket).verifyError();
  if (!error) return;
  const isUnknown = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/.test(error.code ?? '');
  const text = isUnknown
    ? `certificate signed by unknown authority (${error.message})`
    : error.message;
  throw new CertificateError(error.code as CertificateErrorCode, `x509: ${text}`);
}

/**
 * Node 20 cannot list its trust store, which depends on flags and environment variables. OpenSSL
 * therefore decides whether the chain is trusted, and Go's rules apply in addition.
 */
function chainFromStore(
  socket: TLSSocket,
  nowMs: number,
): Record<'anchors' | 'intermediates', Certificate[]> {
  checkOpenSslResult(socket);
  const links = new Set<DetailedPeerCertificate>();
  let link: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  // A self-signed certificate is its own issuer.
  for (; link?.raw !== undefined && !links.has(link); link = link.issuerCertificate)
    links.add(link);
  // Servers may still send an expired cross-signature of their root.
  const chain = [...links]
    .map(({ raw }) => parse(raw))
    .filter(({ notAfterMs }) => notAfterMs >= nowMs);
  return { anchors: chain.slice(-1), intermediates: chain.slice(1, -1) };
}
