/**
 * Certificate revocation lists (RFC 5280 section 5). Each new list must include all entries of the
 * previous one.
 */
import { X509Certificate, verify } from 'node:crypto';
import { encodePem } from '@conclave/sockets';
import type { CertificatePair } from './certificate.js';
import { type Revocation, splitList, withEntries } from './list-entries.js';
import { ALGORITHM, DAY_MS, loadX509, signingKey } from './signing.js';

const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const LISTS = /-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g;

/** Stored data can have signed revocation lists in this key. Nothing writes it, and members import it. */
export const PUBLISHED_LISTS_KEY = '_conclave/revoked-certificates';

/** Returns a PEM list whose next update is due in `days`. Throws if `ca` cannot be parsed. */
export async function createRevocationList(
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
    extensions: [await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey)],
    signingAlgorithm: ALGORITHM,
    signingKey: await signingKey(ca.key),
  });
  return encodePem('X509 CRL', withEntries(Buffer.from(list.rawData), revoked, ca.key));
}

function derOf(pem: string): Buffer {
  return Buffer.from(pem.replace(/-----[^-]+-----/g, ''), 'base64');
}

/** Returns the entries of all lists in `pem`. Throws if it has none, or a malformed one. */
export async function readRevocationList(pem: string): Promise<readonly Revocation[]> {
  const entries = (pem.match(LISTS) ?? [pem]).flatMap((list) => splitList(derOf(list)).entries);
  const dates = new Map(entries.map(({ serial, since }) => [serial, since]));
  return [...dates].map(([serial, since]) => ({ serial, since }));
}

/** Concatenates the PEM lists in `files`, which needs no key. Omits each list that adds no entry. */
export async function mergeRevocationLists(files: readonly string[]): Promise<string> {
  const pems = new Set(files.flatMap((file) => file.match(LISTS) ?? []));
  const lists = await Promise.all(
    [...pems].map(async (pem) => ({ pem, entries: await readRevocationList(pem) })),
  );
  const serials = new Set<string>();
  let merged = '';
  for (const { pem, entries } of lists.sort((a, b) => b.entries.length - a.entries.length)) {
    if (entries.some(({ serial }) => !serials.has(serial))) merged += `${pem}\n`;
    for (const { serial } of entries) serials.add(serial);
  }
  return merged;
}

function isSignedBy(pem: string, ca: string): boolean {
  try {
    const { signedBytes, signature } = splitList(derOf(pem));
    return verify('sha256', signedBytes, new X509Certificate(ca).publicKey, signature);
  } catch {
    return false;
  }
}

/** Returns the serial numbers, without leading zeros, in the lists that a CA in `caFile` has signed. */
export async function signedSerials(text: string, caFile: string): Promise<string[]> {
  const cas = caFile.match(CERTIFICATES) ?? [];
  const signed = (text.match(LISTS) ?? []).filter((pem) => cas.some((ca) => isSignedBy(pem, ca)));
  const entries = signed.length === 0 ? [] : await readRevocationList(signed.join('\n'));
  return entries.map(({ serial }) => BigInt(`0x${serial}`).toString(16));
}

/** Identifies a CA. The CAs of a rotation can have the same name, and key identifiers are optional. */
interface Issuer {
  readonly name: string;
  readonly keyId: string | undefined;
}

/**
 * Returns the serial numbers that would become valid again if `next` replaced `current`. Entries are
 * ignored if their CA neither is in `trusted` nor issued a list in `next`. Each file is one DER list, or
 * any number of PEM lists. Throws if one cannot be parsed.
 */
export async function lostRevocations(
  current: Buffer,
  next: Buffer,
  trusted: readonly string[],
): Promise<string[]> {
  const x509 = await loadX509();
  const listsIn = (file: Buffer): (Issuer & { serials: string[] })[] => {
    return (file.toString().match(LISTS)?.map(derOf) ?? [file]).map((der) => {
      const { entries, frame } = splitList(der);
      const list = new x509.X509Crl(new Uint8Array(frame));
      const keyId = list.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId;
      return { name: list.issuer, keyId, serials: entries.map(({ serial }) => serial) };
    });
  };
  const lists = listsIn(next);
  const cas = trusted.map((pem): Issuer => {
    const ca = new x509.X509Certificate(pem);
    return { name: ca.subject, keyId: ca.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId };
  });
  const isSame = (a: Issuer, b: Issuer): boolean =>
    a.name === b.name && (a.keyId === undefined || b.keyId === undefined || a.keyId === b.keyId);
  const retained = new Set(lists.flatMap(({ serials }) => serials));
  return listsIn(current)
    .filter((list) => [...cas, ...lists].some((issuer) => isSame(issuer, list)))
    .flatMap(({ serials }) => serials.filter((serial) => !retained.has(serial)));
}
