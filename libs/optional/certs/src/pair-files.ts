/** Writes `NAME.crt` and `NAME.key`. Only the owner can read the key. */
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { isIP } from 'node:net';
import { type FileAccess, writeFileDurablySync } from '@conclave/storage/files';
import type { CertificatePair, CertificateSpec } from './certificate.js';
import { type FileContent, type PairFiles, replacePair } from './pair-switch.js';

const KEY_MODE = 0o600;
const CERTIFICATE_MODE = 0o644;

/** Replaces both files in one atomic and durable step. */
export function writePair({ certFile, keyFile }: PairFiles, pair: CertificatePair): void {
  replacePair(
    { file: keyFile, content: pair.key, access: accessOf(keyFile, KEY_MODE) },
    { file: certFile, content: pair.certificate, access: accessOf(certFile, CERTIFICATE_MODE) },
  );
}

/** Writes the files in order, and each `NAME.key` in one step with its `NAME.crt`. */
export function writeFiles(files: readonly FileContent[]): void {
  const left = new Map(files.map((one) => [one.file, one]));
  for (const { file, content, access } of left.values()) {
    const stem = /^(.*)\.(key|crt)$/.exec(file)?.[1];
    const [key, certificate] = stem ? [left.get(`${stem}.key`), left.get(`${stem}.crt`)] : [];
    if (key && certificate) {
      replacePair(key, certificate);
      for (const written of [key, certificate]) left.delete(written.file);
    } else writeFileDurablySync(file, content, access);
  }
}

/** By default, the file is public and keeps its owner. */
export function writeFileAtomically(
  file: string,
  content: string | Uint8Array,
  access = accessOf(file, CERTIFICATE_MODE),
): void {
  writeFileDurablySync(file, content, access);
}

/** If root replaces a file, the server that uses it must still be able to read it. */
function accessOf(file: string, mode: number): FileAccess {
  const old = process.getuid?.() === 0 ? fs.statSync(file, { throwIfNoEntry: false }) : undefined;
  return old === undefined
    ? { mode }
    : { mode: mode | (old.mode & 0o040), uid: old.uid, gid: old.gid };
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
