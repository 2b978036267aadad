/**
 * One round of the service `renewal`, which keeps a host's certificates and revocation lists current (ADR
 * 42).
 *
 * Invariant: a round extends access, but never grants it. A renewed certificate has the subject, the
 * hosts and the serial number of the previous one. A user's also keeps its start of validity, by which the
 * cluster revokes it (ADR 44). Only `docker compose up` changes the CAs that the servers trust.
 */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import {
  type CertificatePair,
  type PairFiles,
  createCertificate,
  readCertificate,
  settlePair,
  writeFileAtomically,
  writePair,
} from '@conclave/certs';
import { readOpenSettingFile } from '@conclave/sockets';
import { failureText } from '../../shared/subcommand/errors.js';
import { SERVERS, casIn, filesOf, readCa } from '../certs/certificate-directory.js';
import { serialOf } from '../certs/issued-serials.js';
import { locationOf, readIfExists } from './files.js';
import { writeCredentialRecord } from './host-state.js';
import { DAYS, holdsCaKey, issuedPair } from './issue.js';
import { installRevocations } from './revocations.js';

/** Renewal is early, because many clients read their certificate only when they start. */
const RENEW_AFTER_DAYS = 30;

export interface RenewalPaths {
  readonly pki: string;
  /** The directories with a server's or a tool's copies of the files. The member's is the first. */
  readonly volumes: readonly string[];
  /** Has a mount point for the credentials of each service. */
  readonly credentials: string;
  readonly state: string;
}

export interface RenewalResult {
  readonly renewed: string[];
  readonly problems: string[];
}

export function daysLeft(certificate: string): number {
  return (readCertificate(certificate).validTo.getTime() - Date.now()) / 86_400_000;
}

export function serviceDirectories({ credentials }: RenewalPaths): string[] {
  const names = fs.existsSync(credentials) ? fs.readdirSync(credentials) : [];
  return names.map((name) => join(credentials, name));
}

/** A failure of one step does not stop the others. */
export async function renewAll(paths: RenewalPaths): Promise<RenewalResult> {
  const { pki, volumes } = paths;
  const result: RenewalResult = { renewed: [], problems: [] };
  if (casIn(pki).join() !== casIn(volumes[0] ?? '').join()) {
    const problem = `${filesOf(pki, 'ca').certFile} is missing or is not the file that the servers use, so nothing is renewed`;
    return { ...result, problems: [problem] };
  }
  const attempt = async (file: string, renew: () => Promise<boolean>): Promise<void> => {
    try {
      if (await renew()) result.renewed.push(file);
    } catch (error) {
      result.problems.push(`cannot renew ${file}: ${failureText(error)}`);
    }
  };
  const revoked = await installRevocations(pki, [pki, ...volumes]).catch((error) => {
    result.problems.push(failureText(error));
    return null;
  });
  const own = [
    ...[...Object.keys(SERVERS), 'user-root'].map((name) => filesOf(pki, name)),
    ...volumes.flatMap(pairsIn),
  ];
  for (const files of own.filter(({ certFile }) => fs.existsSync(certFile))) {
    await attempt(files.certFile, () => renew(pki, files, readIfExists(files.certFile)));
  }
  for (const directory of revoked === null ? [] : serviceDirectories(paths)) {
    await attempt(directory, () => renewService(paths, directory, revoked ?? new Set()));
  }
  return result;
}

function pairsIn(directory: string): PairFiles[] {
  const names = fs
    .readdirSync(directory)
    .flatMap((name) => /^(own|user-.+)\.crt$/.exec(name)?.[1] ?? []);
  return names.map((name) => filesOf(directory, name));
}

/** A service may be able to write its volume, so it must already hold a certificate of the CA and its key. */
async function renewService(
  { pki, state }: RenewalPaths,
  directory: string,
  revoked: ReadonlySet<string>,
): Promise<boolean> {
  const files = filesOf(directory, 'user');
  const record = (certificate: string): void =>
    writeCredentialRecord(state, { location: locationOf(directory), certificate, isRenewed: true });
  settlePair(files);
  const certificate = readUnlinked(files.certFile);
  if (certificate === '' || revoked.has(serialOf(certificate))) {
    record('');
    return false;
  }
  const key = createPrivateKey(readUnlinked(files.keyFile));
  const isOurs = casIn(pki).some((ca) => isSignedBy(certificate, ca));
  if (!isOurs || !new X509Certificate(certificate).checkPrivateKey(key)) {
    throw new Error(
      "user.crt is not from this cluster's CA, or does not match user.key; run `credentials` again",
    );
  }
  const [trusted, caFile] = [
    readIfExists(filesOf(pki, 'ca').certFile),
    filesOf(directory, 'ca').certFile,
  ];
  if (readUnlinked(caFile) !== trusted) writeFileAtomically(caFile, trusted);
  const isRenewed = await renew(pki, files, certificate);
  record(readUnlinked(files.certFile));
  return isRenewed;
}

/** A symbolic link would be resolved in this container, which has every key. */
function readUnlinked(file: string): string {
  if (!fs.existsSync(file)) return '';
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const fd = fs.openSync(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    return readOpenSettingFile(fd, file).toString();
  } finally {
    fs.closeSync(fd);
  }
}

async function renew(pki: string, files: PairFiles, current: string): Promise<boolean> {
  const next = holdsCaKey(pki) ? await reissue(pki, current) : newerCopy(pki, current);
  if (next !== null) writePair(files, next);
  return next !== null;
}

async function reissue(pki: string, current: string): Promise<CertificatePair | null> {
  const ca = readCa(filesOf(pki, 'ca'));
  const spec = readCertificate(current);
  const notBefore = new Date(new X509Certificate(current).validFrom);
  const isUser = spec.subject.commonName !== '';
  // The clock may have been wrong at the last renewal. An earlier date cannot undo a revocation.
  const isPostdated = notBefore.getTime() > Date.now();
  const isDue = daysLeft(current) < DAYS - RENEW_AFTER_DAYS || isPostdated;
  if (!isDue && isSignedBy(current, ca.certificate)) return null;
  return createCertificate(
    {
      ...spec,
      days: DAYS,
      serial: serialOf(current),
      ...(isUser && !isPostdated && { notBefore }),
    },
    ca,
  );
}

/** Returns the certificate that the operator has renewed elsewhere and copied to `pki`, if there is one. */
function newerCopy(pki: string, current: string): CertificatePair | null {
  const { subject, hosts, validTo } = readCertificate(current);
  const name = subject.commonName
    ? `user-${subject.commonName}`
    : (subject.organization.split(' ')[1] ?? '');
  const copy = readIfExists(filesOf(pki, name).certFile);
  if (copy === '' || readCertificate(copy).validTo <= validTo) return null;
  const missing = hosts.filter((host) => !readCertificate(copy).hosts.includes(host));
  if (missing.length > 0) throw new Error(`the new ${name}.crt is not valid for ${missing.join()}`);
  return issuedPair(pki, name);
}

function isSignedBy(certificate: string, ca: string): boolean {
  return new X509Certificate(certificate).verify(new X509Certificate(ca).publicKey);
}
