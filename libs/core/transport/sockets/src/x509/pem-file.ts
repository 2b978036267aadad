/** Names the usual reasons why a certificate or key file is unusable, which OpenSSL's errors do not. */
import { fileText } from '@conclave/base';
import { readSettingFile } from '../setting-file.js';
import { Tag } from './der.js';

export type PemKind = 'certificate' | 'key';

const BEGIN = '-----BEGIN ';
const ENCRYPTED = /^-----BEGIN ENCRYPTED PRIVATE KEY|^Proc-Type: 4,ENCRYPTED/m;

/** Throws if the file is UTF-16, DER or an encrypted key. The caller still has to parse it. */
export function checkPemFile(file: string, bytes: Buffer, kind: PemKind): void {
  if (kind === 'key' && ENCRYPTED.test(new TextDecoder().decode(bytes))) {
    throw new Error(
      `${file} is encrypted with a passphrase; decrypt it with: openssl pkey -in FILE -out NEW`,
    );
  }
  if (bytes.includes(BEGIN)) return;
  checkNoUtf16Block(file, bytes);
  if (bytes[0] !== Tag.SEQUENCE || fileText(bytes).ok) return;
  const tool = kind === 'key' ? 'pkey' : 'x509';
  throw new Error(
    `${file} is DER or PKCS #12, not PEM; convert it with: openssl ${tool} -inform DER -in FILE ` +
      '-out NEW, or openssl pkcs12 -nodes -in FILE -out NEW',
  );
}

/** OpenSSL skips such a block, which PowerShell's `>>` can append to a valid file. */
export function checkNoUtf16Block(file: string, bytes: Buffer): void {
  if (bytes.includes(Buffer.from(BEGIN, 'utf16le'))) {
    throw new Error(`${file} is UTF-16, which is not valid for PEM; save the file as UTF-8`);
  }
}

export function readPemFile(file: string, kind: PemKind): Buffer {
  const bytes = readSettingFile(file);
  checkPemFile(file, bytes, kind);
  return bytes;
}
