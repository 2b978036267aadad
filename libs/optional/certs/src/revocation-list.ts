/**
 * Certificate revocation lists (RFC 5280 section 5). Each new list must include all entries of the
 * previous one.
 */
import type { CertificatePair } from './certificate.js';
import { ALGORITHM, DAY_MS, loadX509, signingKey } from './signing.js';

/** Other tools do not recognize the library's default PEM label. */
const LABEL = 'X509 CRL';
const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const LISTS = /-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g;

/** Stored data can have signed revocation lists in this key. Nothing writes it, and members import it. */
export const PUBLISHED_LISTS_KEY = '_conclave/revoked-certificates';

export interface Revocation {
  /** In hex. */
  readonly serial: string;
  readonly since: Date;
}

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
    // Without a reason, the library writes an empty extension list, which is invalid.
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

/** Returns the entries of all lists in `pem`. Throws if it has none, or a malformed one. */
export async function readRevocationList(pem: string): Promise<readonly Revocation[]> {
  const { X509Crl } = await loadX509();
  const entries = (pem.match(LISTS) ?? [pem]).flatMap((list) => new X509Crl(list).entries);
  const dates = new Map(entries.map((one) => [one.serialNumber, one.revocationDate]));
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

/** Returns the PEM lists in `text` that one of `cas` has signed, and ignores everything else. */
async function signedRevocationLists(text: string, cas: readonly string[]): Promise<string> {
  const { X509Certificate, X509Crl } = await loadX509();
  let signed = '';
  for (const pem of text.match(LISTS) ?? []) {
    const verify = async (ca: string) =>
      new X509Crl(pem).verify({ publicKey: new X509Certificate(ca) });
    const results = await Promise.all(cas.map((ca) => verify(ca).catch(() => false)));
    if (results.includes(true)) signed += `${pem}\n`;
  }
  return signed;
}

/** Returns the serial numbers, without leading zeros, in the lists that a CA in `caFile` has signed. */
export async function signedSerials(text: string, caFile: string): Promise<string[]> {
  const signed = await signedRevocationLists(text, caFile.match(CERTIFICATES) ?? []);
  const entries = signed === '' ? [] : await readRevocationList(signed);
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
    const blocks = x509.PemConverter.decode(file.toString());
    return (blocks.length > 0 ? blocks : [new Uint8Array(file)]).map((der) => {
      const list = new x509.X509Crl(der);
      const keyId = list.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId;
      return { name: list.issuer, keyId, serials: list.entries.map((one) => one.serialNumber) };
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
