/** The checks that `certs install` runs before it writes anything. Each throws a `CertificateError`. */
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { shellWord } from '@conclave/base';
import { lostRevocations } from '@conclave/certs';
import { parseAnchors, readSettingFile, verifyIssuers, verifyLeaf } from '@conclave/sockets';
import { CertificateError, casIn, filesOf, isServer, listIn } from './certificate-directory.js';

export function requireFiles(source: string, names: readonly string[]): void {
  const pairs = names.map((name) => filesOf(source, name));
  const missing = [
    filesOf(source, 'ca').certFile,
    ...pairs.flatMap(({ certFile, keyFile }) => [certFile, keyFile]),
  ].filter((file) => !existsSync(file));
  if (missing.length === 0) return;
  const list = missing.map((file) => basename(file)).join(', ');
  throw new CertificateError(
    `${resolve(source)} lacks ${list}; check the path, or copy ${missing.length === 1 ? 'it' : 'them'} ` +
      'from the directory that `conclavectl certs init` created. Nothing was changed',
  );
}

interface VerificationError {
  readonly message: string;
  /** A certificate in the chain has expired or is not yet valid. */
  readonly isOutOfDate: boolean;
}

/** Verifies a certificate in `source` as a TLS peer would. Returns null if the CAs in `trusted` accept it. */
function verificationError(
  source: string,
  name: string,
  trusted: string,
): VerificationError | null {
  const { certFile } = filesOf(source, name);
  const [leaf, ...intermediates] = parseAnchors([readSettingFile(certFile)]);
  if (leaf === undefined) return { message: `${certFile} is malformed`, isOutOfDate: false };
  const purpose = isServer(name) ? 'server' : 'client';
  try {
    verifyLeaf(leaf, purpose, Date.now());
    verifyIssuers(leaf, intermediates, parseAnchors(casIn(trusted)), purpose, Date.now());
    return null;
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    return {
      message: `${filesOf(trusted, 'ca').certFile} does not verify ${certFile}: ${message}`,
      isOutOfDate: code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID',
    };
  }
}

export function requireValidCertificate(source: string, name: string): void {
  const error = verificationError(source, name, source);
  if (error === null) return;
  const advice = error.isOutOfDate
    ? 'check the clock, and renew the certificates or rotate an expired CA'
    : "copy ca.crt, the certificate and its key again from this cluster's certificate directory";
  throw new CertificateError(`${error.message}; ${advice}. Nothing was changed`);
}

/** Returns the CAs that only `directory` has. A CA that was reissued with the same name and key is the same. */
export function casOnlyIn(directory: string, other: string): X509Certificate[] {
  const others = casIn(other).map((pem) => new X509Certificate(pem));
  return casIn(directory)
    .map((pem) => new X509Certificate(pem))
    .filter(
      ({ subject, publicKey }) =>
        !others.some((ca) => ca.subject === subject && ca.publicKey.equals(publicKey)),
    );
}

export function describeCa({ serialNumber, validTo }: X509Certificate): string {
  return `serial ${serialNumber}, valid until ${validTo}`;
}

function isUnexpired({ validTo }: X509Certificate): boolean {
  return Date.parse(validTo) > Date.now();
}

/** The installed CAs stand for those of the other hosts, which must accept the new certificates. */
export function requireInstalledCas(
  source: string,
  target: string,
  names: readonly string[],
): void {
  if (!casIn(target).some((pem) => isUnexpired(new X509Certificate(pem)))) return;
  const check = `check that ${resolve(source)} has this cluster's current certificates`;
  const [error] = names.flatMap((name) => verificationError(source, name, target)?.message ?? []);
  if (error !== undefined) {
    throw new CertificateError(
      `${error}; ${check}. To rotate the CA, first install the files of \`certs rotate-ca --stage trust\` on every host. ` +
        'To move this host to another cluster, pass --replace-ca. Nothing was changed',
    );
  }
  const dropped = casOnlyIn(target, source).find(isUnexpired);
  if (dropped === undefined) return;
  const [from, to] = [source, target].map((directory) => filesOf(directory, 'ca').certFile);
  throw new CertificateError(
    `${from} lacks a CA that ${to} trusts (${describeCa(dropped)}); ${check}. If so, ` +
      'append that CA, or pass --replace-ca if no server or client uses its certificates. Nothing was changed',
  );
}

/** All servers on a host share ca.crt, so the new one must verify the certificates that stay in use. */
export function requireOthersValid(
  source: string,
  target: string,
  others: readonly string[],
): void {
  for (const name of others) {
    const error = verificationError(target, name, source);
    if (error === null || verificationError(target, name, target) !== null) continue;
    throw new CertificateError(
      `${error.message}; copy the new ${name}.crt and ${name}.key too, and omit the names to update every certificate ` +
        `on this host. If that server no longer runs here, delete ${resolve(target, `${name}.env`)}. Nothing was changed`,
    );
  }
}

export async function requireInstalledRevocations(source: string, target: string): Promise<void> {
  const [from, to] = [listIn(source), listIn(target)];
  if (!existsSync(from) || !existsSync(to)) return;
  const [serial] = await lostRevocations(
    readSettingFile(to),
    readSettingFile(from),
    casIn(source),
  ).catch((error: Error) => {
    const advice = 'restore the damaged file. Nothing was changed';
    throw new CertificateError(`cannot compare ${from} with ${to}: ${error.message}; ${advice}`);
  });
  if (serial === undefined) return;
  throw new CertificateError(
    `${from} lacks serial ${serial}, which ${to} revokes; copy the latest list, or during a CA rotation, ` +
      'concatenate the lists of both CAs. Nothing was changed',
  );
}

/** Checks the modes of the directories that exist. ACLs are not considered. */
export function requireTraversable(target: string, owner: string, uid: number): void {
  // `id` prints nothing for a numeric ID without an account.
  const { stdout } = spawnSync('id', ['-G', '--', owner], { encoding: 'utf8' });
  const groups = (stdout?.match(/\d+/g) ?? []).map(Number);
  const existing = pathTo(target).filter((directory) => existsSync(directory));
  const resolved = new Set(existing.flatMap((directory) => pathTo(realpathSync(directory))));
  const closed = [...resolved].filter((directory) => {
    const stats = statSync(directory);
    const asOther = groups.includes(stats.gid) ? 0o010 : 0o001;
    return (stats.mode & (stats.uid === uid ? 0o100 : asOther)) === 0;
  });
  if (closed.length === 0) return;
  const command = `chmod a+x ${closed.map((directory) => shellWord(directory)).join(' ')}`;
  throw new CertificateError(
    `user "${owner}" cannot access ${target}, so nothing was changed; choose another --dest, or run: ${command}`,
  );
}

/** Returns `directory` and its parents, outermost first. */
function pathTo(directory: string): string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [...pathTo(parent), directory];
}
