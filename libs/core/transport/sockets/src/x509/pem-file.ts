/** Names the usual reasons why a certificate or key file is unusable, which OpenSSL's errors do not. */
import { readFileSync } from 'node:fs';
import { fileText } from '@conclave/base';
import { Tag } from './der.js';

export type PemKind = 'certificate' | 'key';

const BEGIN = '-----BEGIN ';
const ENCRYPTED = /^-----BEGIN ENCRYPTED PRIVATE KEY|^Proc-Type: 4,ENCRYPTED/m;

/** Throws if the file is UTF-16, DER or an encrypted key. The caller still has to parse it. */
export function checkPemFile(file: string, bytes: Buffer, kind: PemKind): void {
  if (kind === 'key' && ENCRYPTED.test(bytes.toString().replace(/^\ufeff/, ''))) {
    throw new Error(
      `${file} is encrypted with a passphrase; decrypt it with: openssl pkey -in FILE -out NEW`,
    );
  }
  if (bytes.includes(BEGIN)) return;
  const decoded = fileText(bytes);
  if (decoded.ok && decoded.text.includes(BEGIN)) {
    throw new Error(`${file} is UTF-16, which is not valid for PEM; save the file as UTF-8`);
  }
  if (decoded.ok || bytes[0] !== Tag.SEQUENCE) return;
  const tool = kind === 'key' ? 'pkey' : 'x509';
  throw new Error(
    `${file} is DER or PKCS #12, not PEM; convert it with: openssl ${tool} -inform DER -in FILE ` +
      '-out NEW, or openssl pkcs12 -nodes -in FILE -out NEW',
  );
}

export function readPemFile(file: string, kind: PemKind): Buffer {
  const bytes = readFileSync(file);
  checkPemFile(file, bytes, kind);
  return bytes;
}
