/**
 * TLS settings and peer identities. Settings refer to files by path, so a replaced file takes
 * effect at the next handshake.
 */

/** An empty string or list means that the setting is not configured. */
export interface TlsFiles {
  /** PEM files with the certificate chain and its key. */
  readonly certFile: string;
  readonly keyFile: string;
  /** Used for outgoing connections. The defaults are `certFile` and `keyFile`. */
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  /** A PEM file with the trusted CAs. */
  readonly trustedCaFile: string;
  /** A certificate revocation list in PEM or DER format. */
  readonly crlFile: string;
  /** Requires clients to present a certificate from a trusted CA. */
  readonly clientCertAuth: boolean;
  /** If not empty, a client's common name must be in this list. */
  readonly allowedCommonNames: readonly string[];
  /** If not empty, a client's certificate must be valid for one of these hosts. */
  readonly allowedHostnames: readonly string[];
  /** Go's names, e.g. `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. */
  readonly cipherSuites: readonly string[];
  readonly minVersion: TlsVersion;
  /** If empty, the newest supported version. */
  readonly maxVersion: TlsVersion | '';
}

/**
 * Conclave's certificates are valid from this long before their issue, to allow for clock skew. Revocation
 * derives the time of issue from it, so it must never change.
 */
export const CERTIFICATE_BACKDATE_MS = 5 * 60_000;

export type TlsVersion = 'TLS1.2' | 'TLS1.3';

export const NO_TLS_FILES: TlsFiles = Object.freeze({
  certFile: '',
  keyFile: '',
  clientCertFile: '',
  clientKeyFile: '',
  trustedCaFile: '',
  crlFile: '',
  clientCertAuth: false,
  allowedCommonNames: [],
  allowedHostnames: [],
  cipherSuites: [],
  minVersion: 'TLS1.2',
  maxVersion: '',
});

/** The identity of a connection's other end. */
export interface PeerIdentity {
  /** An address or a gateway's name, for display. */
  readonly address: string;
  /** The names in the verified certificate, or null if none was presented. */
  readonly certificate: CertificateNames | null;
}

export interface CertificateNames {
  /** Empty if the certificate has no common name. */
  readonly commonName: string;
  readonly hostnames: readonly string[];
}

/** Returns the identity of a peer without a certificate. */
export function peerAt(address: string): PeerIdentity {
  return { address, certificate: null };
}

/** A self-signed certificate, which is generated unless a valid one exists. */
export interface SelfSignedSpec {
  readonly certFile: string;
  readonly keyFile: string;
  /** The listen URLs, whose hosts become the subject alternative names. */
  readonly urls: readonly string[];
  readonly years: number;
}
