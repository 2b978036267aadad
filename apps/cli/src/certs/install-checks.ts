/** The checks that `certs install` runs before it writes anything. Each throws a `CertificateError`. */
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { shellWord } from '@conclave/base';
import { lostRevocations } from '@conclave/certs';
import { CERTIFICATES, CertificateError, filesOf, listIn } from './certificate-directory.js';

function casIn(directory: string): string[] {
  const file = filesOf(directory, 'ca').certFile;
  return existsSync(file) ? (readFileSync(file, 'utf8').match(CERTIFICATES) ?? []) : [];
}

/** A CA that was reissued with the same name and key still verifies its certificates. */
export function requireInstalledCas(source: string, target: string): void {
  const parse = (directory: string): X509Certificate[] =>
    casIn(directory).map((pem) => new X509Certificate(pem));
  const next = parse(source);
  const dropped = parse(target).find(
    ({ subject, publicKey, validTo }) =>
      Date.parse(validTo) > Date.now() &&
      !next.some((ca) => ca.subject === subject && ca.publicKey.equals(publicKey)),
  );
  if (dropped === undefined) return;
  const [from, to] = [source, target].map((directory) => filesOf(directory, 'ca').certFile);
  throw new CertificateError(
    `${from} lacks a CA that ${to} trusts (serial ${dropped.serialNumber}, valid until ${dropped.validTo}); ` +
      'append that CA, or pass --drop-ca if no server or client uses its certificates. Nothing was changed',
  );
}

export async function requireInstalledRevocations(source: string, target: string): Promise<void> {
  const [from, to] = [listIn(source), listIn(target)];
  if (!existsSync(from) || !existsSync(to)) return;
  const [serial] = await lostRevocations(readFileSync(to), readFileSync(from), casIn(source)).catch(
    (error: Error) => {
      const advice = 'restore the damaged file. Nothing was changed';
      throw new CertificateError(`cannot compare ${from} with ${to}: ${error.message}; ${advice}`);
    },
  );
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
