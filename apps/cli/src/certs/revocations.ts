/**
 * `certs revoke`: maintains the certificate revocation list in the certificate directory. Members
 * and gateways look up serial numbers in it, and reload it when it changes.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  type CertificatePair,
  type Revocation,
  createRevocationList,
  readRevocationList,
  writeFileAtomically,
} from '@conclave/certs';
import {
  CERTIFICATES,
  CertificateError,
  SERVERS,
  readCa,
  filesOf,
} from './certificate-directory.js';

export interface RevocationOptions {
  readonly directory: string;
  /** User names, or paths of certificates that are no longer in the directory. */
  readonly names: readonly string[];
  readonly days: number;
}

/** The revocation list's path and its total number of entries. */
export interface RevocationSummary {
  readonly file: string;
  readonly count: number;
}

/** Also deletes each revoked user's certificate and key. `certs renew --users` issues new ones. */
export async function revokeCertificates(options: RevocationOptions): Promise<RevocationSummary> {
  const { directory, names, days } = options;
  const files = filesOf(directory, 'ca');
  for (const file of [files.certFile, files.keyFile]) {
    if (!existsSync(file))
      throw new CertificateError(
        `${file} not found; the CA is required to sign the revocation list`,
      );
  }
  const ca = readCa(files);
  const known = await revocationsIn(directory);
  const all = new Map(known.map((one) => [one.serial, one]));
  const since = new Date();
  for (const name of names) {
    const serial = serialOf(directory, name);
    if (!all.has(serial)) all.set(serial, { serial, since });
  }
  await write(directory, [...all.values()], ca, days);
  for (const name of names) {
    const { certFile, keyFile } = filesOf(directory, `user-${name}`);
    for (const file of [certFile, keyFile]) rmSync(file, { force: true });
  }
  return { file: listIn(directory), count: all.size };
}

/** Signs the revocation list again, if there is one. */
export async function renewRevocations(directory: string, days: number): Promise<void> {
  if (!existsSync(listIn(directory))) return;
  const ca = readCa(filesOf(directory, 'ca'));
  await write(directory, await revocationsIn(directory), ca, days);
}

function listIn(directory: string): string {
  return join(directory, 'revoked.crl');
}

async function revocationsIn(directory: string): Promise<readonly Revocation[]> {
  const file = listIn(directory);
  if (!existsSync(file)) return [];
  try {
    return await readRevocationList(readFileSync(file, 'utf8'));
  } catch (error) {
    const advice = 'restore the revocation list that the members use';
    throw new CertificateError(`${file}: ${(error as Error).message}; ${advice}`);
  }
}

async function write(
  directory: string,
  revoked: readonly Revocation[],
  ca: CertificatePair,
  days: number,
): Promise<void> {
  writeFileAtomically(listIn(directory), await createRevocationList(revoked, ca, days));
}

function serialOf(directory: string, name: string): string {
  const own = filesOf(directory, `user-${name}`).certFile;
  const file = existsSync(own) ? own : name;
  if (!existsSync(file)) {
    const advice = 'pass the name of an existing user or the path of a certificate file';
    throw new CertificateError(`${name} has no certificate in ${directory}; ${advice}`);
  }
  const certificate = certificateIn(file);
  const caBundle = readFileSync(filesOf(directory, 'ca').certFile, 'utf8');
  const isOurs = (caBundle.match(CERTIFICATES) ?? []).some((pem) =>
    certificate.checkIssued(new X509Certificate(pem)),
  );
  if (!isOurs) throw new CertificateError(`${file} was not issued by the CA in ${directory}`);
  for (const server of Object.keys(SERVERS)) {
    const used = filesOf(directory, server).certFile;
    if (!existsSync(used) || certificateIn(used).serialNumber !== certificate.serialNumber)
      continue;
    const advice =
      'copy it, run `conclavectl certs renew`, deploy the new certificate, then revoke the copy';
    throw new CertificateError(`${file} is the current ${server} certificate; ${advice}`);
  }
  return certificate.serialNumber.toLowerCase();
}

function certificateIn(file: string): X509Certificate {
  try {
    return new X509Certificate(readFileSync(file));
  } catch (error) {
    throw new CertificateError(`${file}: ${(error as Error).message}`);
  }
}
