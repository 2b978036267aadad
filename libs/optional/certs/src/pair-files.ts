/** Writes `NAME.crt` and `NAME.key`. Only the owner can read the key. */
import { X509Certificate } from 'node:crypto';
import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeSync } from 'node:fs';
import { isIP } from 'node:net';
import type { CertificatePair, CertificateSpec } from './certificate.js';

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

const KEY_MODE = 0o600;
const CERTIFICATE_MODE = 0o644;

/** Replaces each of the two files atomically. */
export function writePair({ certFile, keyFile }: PairFiles, pair: CertificatePair): void {
  writeFileAtomically(keyFile, pair.key, KEY_MODE);
  writeFileAtomically(certFile, pair.certificate);
}

export function writeFileAtomically(file: string, text: string, mode = CERTIFICATE_MODE): void {
  const temporary = `${file}.part`;
  rmSync(temporary, { force: true });
  const fd = openSync(temporary, 'wx', mode);
  try {
    writeSync(fd, text);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
  renameSync(temporary, file);
}

/**
 * Returns a certificate's subject, hosts, usages and expiry. Throws if `pem` is not a certificate.
 */
export function readCertificate(
  pem: string,
): Omit<CertificateSpec, 'days'> & { readonly validTo: Date } {
  const read = new X509Certificate(pem);
  const { subject } = read.toLegacyObject();
  const hosts = (read.subjectAltName ?? '').split(', ').filter((name) => name !== '');
  const usages = read.keyUsage ?? [];
  return {
    subject: { commonName: textOf(subject.CN), organization: textOf(subject.O) },
    hosts: hosts.map((name) => canonicalHost(name.replace(/^(DNS|IP Address):/, ''))),
    isServer: usages.includes('1.3.6.1.5.5.7.3.1'),
    isClient: usages.includes('1.3.6.1.5.5.7.3.2'),
    validTo: new Date(read.validTo),
  };
}

/** Converts an IPv6 address to its compressed form. */
function canonicalHost(host: string): string {
  return isIP(host) === 6 ? new URL(`http://[${host}]`).hostname.slice(1, -1) : host;
}

function textOf(value: string | string[] | undefined): string {
  return typeof value === 'string' ? value : (value?.[0] ?? '');
}
