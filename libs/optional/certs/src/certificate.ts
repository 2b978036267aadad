/**
 * Creates CA, server and client certificates. Keys are ECDSA P-256, which every TLS stack supports
 * and which makes handshakes cheap for the server.
 */
import { createPrivateKey, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import { CERTIFICATE_BACKDATE_MS } from '@conclave/base';
import { ALGORITHM, DAY_MS, type X509, loadX509, signingKey } from './signing.js';

/** A certificate and its private key, in PEM format. */
export interface CertificatePair {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateSubject {
  /** Empty for none. A server that verifies client certificates uses it as the username. */
  readonly commonName: string;
  readonly organization: string;
}

export interface CertificateSpec {
  readonly subject: CertificateSubject;
  /** The DNS names and IP addresses that the certificate is valid for. */
  readonly hosts: readonly string[];
  readonly isServer: boolean;
  readonly isClient: boolean;
  readonly days: number;
  /** In hex. The default is random. */
  readonly serial?: string;
  /** The default is shortly before the current time. */
  readonly notBefore?: Date;
}

/** Creates a self-signed CA that cannot sign intermediate CAs. */
export async function createCa(
  subject: CertificateSubject,
  days: number,
): Promise<CertificatePair> {
  const x509 = await loadX509();
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...serialAndValidity(days),
    name: toName(x509, subject),
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: toPem(certificate), key: await keyPem(keys.privateKey) };
}

/**
 * If `ca` is null, the certificate is self-signed. Throws if the CA's certificate or key cannot be
 * parsed.
 */
export async function createCertificate(
  spec: CertificateSpec,
  ca: CertificatePair | null,
): Promise<CertificatePair> {
  const x509 = await loadX509();
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const issuer = ca === null ? null : new x509.X509Certificate(ca.certificate);
  const usages = [
    ...(spec.isServer ? [x509.ExtendedKeyUsage.serverAuth] : []),
    ...(spec.isClient ? [x509.ExtendedKeyUsage.clientAuth] : []),
  ];
  const subject = toName(x509, spec.subject);
  const certificate = await x509.X509CertificateGenerator.create({
    ...serialAndValidity(spec.days),
    ...(spec.serial !== undefined && { serialNumber: spec.serial }),
    ...(spec.notBefore !== undefined && { notBefore: spec.notBefore }),
    subject,
    issuer: issuer?.subjectName ?? subject,
    publicKey: keys.publicKey,
    signingKey: ca === null ? keys.privateKey : await signingKey(ca.key),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usages),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(issuer === null
        ? []
        : [await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey)]),
      ...(spec.hosts.length === 0
        ? []
        : [new x509.SubjectAlternativeNameExtension(alternativeNames(spec))]),
    ],
  });
  return { certificate: toPem(certificate), key: await keyPem(keys.privateKey) };
}

function serialAndValidity(
  days: number,
): Record<'notBefore' | 'notAfter', Date> & { serialNumber: string } {
  const serial = randomBytes(16);
  // Make the serial number positive and of a fixed length.
  serial[0] = ((serial[0] as number) & 0x3f) | 0x40;
  const nowMs = Math.floor(Date.now() / 1_000) * 1_000;
  return {
    serialNumber: serial.toString('hex'),
    notBefore: new Date(nowMs - CERTIFICATE_BACKDATE_MS),
    notAfter: new Date(nowMs + days * DAY_MS),
  };
}

/** Passes typed values, because the library interprets quotes and backslashes in plain strings. */
function toName(
  { Name }: X509,
  { commonName, organization }: CertificateSubject,
): InstanceType<X509['Name']> {
  const name = [{ O: [{ utf8String: organization }] }];
  return new Name(commonName === '' ? name : [...name, { CN: [{ utf8String: commonName }] }]);
}

function alternativeNames({ hosts }: CertificateSpec): { type: 'ip' | 'dns'; value: string }[] {
  return hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }));
}

function toPem(certificate: { toString(format: 'pem'): string }): string {
  return `${certificate.toString('pem').trim()}\n`;
}

async function keyPem(key: webcrypto.CryptoKey): Promise<string> {
  const der = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', key));
  return createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
    .export({ format: 'pem', type: 'pkcs8' })
    .toString();
}
