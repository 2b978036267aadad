/** Writes `NAME.crt` and `NAME.key`. Only the owner can read the key. */
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { isIP } from 'node:net';
import type { CertificatePair, CertificateSpec } from './certificate.js';

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

const KEY_MODE = 0o600;
const CERTIFICATE_MODE = 0o644;

export interface FileAccess {
  /** Must include the owner's read and write permissions. */
  readonly mode: number;
  /** By default, the current user owns the file. */
  readonly uid?: number;
  readonly gid?: number;
}

/** Replaces each of the two files atomically. */
export function writePair({ certFile, keyFile }: PairFiles, pair: CertificatePair): void {
  writeFileAtomically(keyFile, pair.key, accessOf(keyFile, KEY_MODE));
  writeFileAtomically(certFile, pair.certificate);
}

export function writeFileAtomically(
  file: string,
  content: string | Uint8Array,
  { mode, uid = -1, gid = -1 }: FileAccess = accessOf(file, CERTIFICATE_MODE),
): void {
  const temporary = `${file}.part`;
  fs.rmSync(temporary, { force: true });
  const fd = fs.openSync(temporary, 'wx', KEY_MODE);
  try {
    try {
      const created = fs.fstatSync(fd);
      const isSame = [-1, created.uid].includes(uid) && [-1, created.gid].includes(gid);
      if (!isSame) fs.fchownSync(fd, uid, gid);
      if ((created.mode & 0o777) !== mode) widenMode(fd, mode);
      fs.writeFileSync(fd, content);
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
    fs.renameSync(temporary, file);
  } catch (error) {
    fs.rmSync(temporary, { force: true });
    throw error;
  }
}

/**
 * The file was opened with `KEY_MODE`, so it is already as private as the file system allows. CIFS and vfat
 * take all modes from the mount options, and reject chmod.
 */
function widenMode(fd: number, mode: number): void {
  try {
    fs.fchmodSync(fd, mode);
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (!['EPERM', 'EACCES', 'ENOTSUP', 'ENOSYS', 'EINVAL'].includes(code)) throw error;
  }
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
