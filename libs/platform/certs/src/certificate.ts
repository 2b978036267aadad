/**
 * Certificates as this project needs them: an authority, and what it signs for servers and clients. The
 * library that makes them is loaded with the first one, since a member that is given its files needs none.
 *
 * Keys are ECDSA on P-256: every TLS stack takes them, and a handshake costs a server little.
 */
import { createPrivateKey, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import { ALGORITHM, DAY_MS, type X509, library, signingKey } from './signing.js';

/** PEM texts that belong together. */
export interface CertificatePair {
  readonly certificate: string;
  readonly key: string;
}

export interface Subject {
  /** '': none; a server that asks for certificates takes it for the name of a user. */
  readonly commonName: string;
  readonly organization: string;
}

export interface CertificateWish {
  readonly subject: Subject;
  /** Names and addresses at which it is served. */
  readonly hosts: readonly string[];
  readonly isServer: boolean;
  readonly isClient: boolean;
  readonly days: number;
}

/** Clocks of other machines may be behind. */
const BEFORE_MS = 5 * 60_000;

/** An authority that signs certificates, and no other authorities. */
export async function makeAuthority(subject: Subject, days: number): Promise<CertificatePair> {
  const x509 = await library();
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const made = await x509.X509CertificateGenerator.createSelfSigned({
    ...frameOf(days),
    name: nameOf(x509, subject),
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: pemOf(made), key: await keyPem(keys.privateKey) };
}

/** Signed by `authority`; null: by itself. Throws when `authority` is none, or its key is not its own. */
export async function makeCertificate(
  wish: CertificateWish,
  authority: CertificatePair | null,
): Promise<CertificatePair> {
  const x509 = await library();
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const issuer = authority === null ? null : new x509.X509Certificate(authority.certificate);
  const usages = [
    ...(wish.isServer ? [x509.ExtendedKeyUsage.serverAuth] : []),
    ...(wish.isClient ? [x509.ExtendedKeyUsage.clientAuth] : []),
  ];
  const subject = nameOf(x509, wish.subject);
  const made = await x509.X509CertificateGenerator.create({
    ...frameOf(wish.days),
    subject,
    issuer: issuer?.subjectName ?? subject,
    publicKey: keys.publicKey,
    signingKey: authority === null ? keys.privateKey : await signingKey(authority.key),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usages),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(issuer === null
        ? []
        : [await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey)]),
      ...(wish.hosts.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(hostsOf(wish))]),
    ],
  });
  return { certificate: pemOf(made), key: await keyPem(keys.privateKey) };
}

function frameOf(days: number): Record<'notBefore' | 'notAfter', Date> & { serialNumber: string } {
  const serial = randomBytes(16);
  // Positive, and of one length.
  serial[0] = ((serial[0] as number) & 0x3f) | 0x40;
  const nowMs = Math.floor(Date.now() / 1_000) * 1_000;
  return {
    serialNumber: serial.toString('hex'),
    notBefore: new Date(nowMs - BEFORE_MS),
    notAfter: new Date(nowMs + days * DAY_MS),
  };
}

/** As it is: the library reads a plain text as a pattern with quotes and backslashes. */
function nameOf({ Name }: X509, { commonName, organization }: Subject): InstanceType<X509['Name']> {
  const name = [{ O: [{ utf8String: organization }] }];
  return new Name(commonName === '' ? name : [...name, { CN: [{ utf8String: commonName }] }]);
}

function hostsOf({ hosts }: CertificateWish): { type: 'ip' | 'dns'; value: string }[] {
  return hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }));
}

function pemOf(certificate: { toString(format: 'pem'): string }): string {
  return `${certificate.toString('pem').trim()}\n`;
}

async function keyPem(key: webcrypto.CryptoKey): Promise<string> {
  const der = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', key));
  return createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
    .export({ format: 'pem', type: 'pkcs8' })
    .toString();
}
