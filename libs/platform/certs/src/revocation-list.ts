/**
 * The list in which an authority names the certificates that count no more (RFC 5280 section 5).
 * Each new one has all that the one before had.
 */
import type { CertificatePair } from './certificate.js';
import { ALGORITHM, DAY_MS, loadX509, signingKey } from './signing.js';

/** The library's own is unknown elsewhere. */
const LABEL = 'X509 CRL';

export interface Revocation {
  /** Hexadecimal, as in the certificate. */
  readonly serial: string;
  readonly since: Date;
}

/** PEM. Who looks at dates takes it for `days`. Throws when `authority` is none. */
export async function makeRevocationList(
  revoked: readonly Revocation[],
  ca: CertificatePair,
  days: number,
): Promise<string> {
  const x509 = await loadX509();
  const issuer = new x509.X509Certificate(ca.certificate);
  const nowMs = Math.floor(Date.now() / 1_000) * 1_000;
  const list = await x509.X509CrlGenerator.create({
    issuer: issuer.subjectName,
    thisUpdate: new Date(nowMs),
    nextUpdate: new Date(nowMs + days * DAY_MS),
    // Without a reason the library writes an empty set of extensions, which there must not be.
    entries: revoked.map(({ serial, since }) => ({
      serialNumber: serial,
      revocationDate: since,
      reason: x509.X509CrlReason.keyCompromise,
    })),
    extensions: [await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey)],
    signingAlgorithm: ALGORITHM,
    signingKey: await signingKey(ca.key),
  });
  return `${x509.PemConverter.encode(list.rawData, LABEL).trim()}\n`;
}

/** Throws if the text is none. */
export async function readRevocationList(pem: string): Promise<readonly Revocation[]> {
  const { X509Crl } = await loadX509();
  return new X509Crl(pem).entries.map(({ serialNumber, revocationDate }) => {
    return { serial: serialNumber, since: revocationDate };
  });
}
