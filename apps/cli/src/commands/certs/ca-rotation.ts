/**
 * `certs rotate-ca`, which replaces the CA of a certificate directory in three stages. The files record the
 * stage. Each write is atomic and leaves a directory from which the same stage can continue.
 *
 *     trust   Creates ca-next.pem, which has the new CA's certificate and key, and adds that CA to ca.crt.
 *     issue   Copies all certificates and keys to old-ca/SERIAL, moves the new key to ca.key, and reissues.
 *     retire  Removes the old CA from ca.crt.
 *
 * ca.key matches a certificate in ca.crt at all times, so the other `certs` commands work throughout.
 */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type CertificatePair, writeFileAtomically } from '@conclave/certs';
import { readSettingFile } from '@conclave/sockets';
import { makeDirectoryDurablySync, removeDurablySync } from '@conclave/storage/files';
import type { CommandCall } from '../../shared/command.js';
import { readFlags } from '../../shared/flags/parse-flags.js';
import {
  UsageError,
  failureText,
  orUsageError,
  withFileErrors,
} from '../../shared/subcommand/errors.js';
import {
  CertificateError,
  casIn,
  createAuthority,
  filesOf,
  readCa,
  renewCertificates,
  renewRevocations,
  requireCa,
} from './certificate-directory.js';
import { readDays } from './certs-command.js';
import { withDirectoryLock } from './directory-lock.js';
import { CERTS_ROTATE_CA } from './flags.js';

const STAGES = { trust, issue, retire };
const PRIVATE = { mode: 0o600 };
const DEPLOY = 'Deploy the directory to every server and client';

export const certsRotateCa = withFileErrors('certs', rotateCa, failureText);

interface Rotation {
  readonly directory: string;
  readonly days: number;
  /** The CA of ca.key. */
  readonly current: CertificatePair;
  /** Exists from the start of `trust` to the end of `issue`. */
  readonly next: CertificatePair | null;
  /** The certificates in ca.crt. */
  readonly trusted: readonly string[];
  /** The certificates in ca.crt that `issue` has replaced. Other CAs were added by hand, and are retained. */
  readonly replaced: readonly string[];
}

async function rotateCa({ args, out }: CommandCall): Promise<void> {
  const flags = orUsageError(readFlags(args, CERTS_ROTATE_CA));
  const [directory = '', surplus] = flags.words;
  if (directory === '') throw new UsageError('certs rotate-ca requires a DIR argument');
  if (surplus !== undefined) throw new UsageError(`unexpected argument: ${surplus}`);
  const stage = flags.text('stage');
  if (!Object.hasOwn(STAGES, stage)) {
    throw new UsageError(`--stage must be trust, issue or retire, got "${stage}"`);
  }
  const rotation = readRotation(directory, orUsageError(readDays(flags)));
  out.line(
    await withDirectoryLock(directory, async () => STAGES[stage as keyof typeof STAGES](rotation)),
  );
}

function readRotation(directory: string, days: number): Rotation {
  const current = readCa(requireCa(directory, 'certificates'));
  const file = nextFileOf(directory);
  const next = existsSync(file) ? readCa({ certFile: file, keyFile: file }) : null;
  const trusted = casIn(directory);
  const replaced = trusted.filter(
    (ca) => ca !== current.certificate && existsSync(archiveOf(directory, ca)),
  );
  return { directory, days, current, next, trusted, replaced };
}

async function trust({ directory, next, trusted, replaced }: Rotation): Promise<string> {
  if (replaced.length > 0) throw outOfOrder('trust', next === null ? 'retire' : 'issue');
  const ca = next ?? (await createAuthority());
  if (next === null) writeFileAtomically(nextFileOf(directory), ca.certificate + ca.key, PRIVATE);
  const file = writeTrusted(directory, [...trusted, ca.certificate.trim()]);
  return `${file} has the old and the new CA.\n${DEPLOY}, and then run --stage issue.`;
}

async function issue(rotation: Rotation): Promise<string> {
  const { directory, days, current, next, trusted, replaced } = rotation;
  const isTrusted = next === null ? replaced.length > 0 : trusted.includes(next.certificate);
  if (!isTrusted) throw outOfOrder('issue', 'trust');
  if (next !== null && next.certificate !== current.certificate) {
    copyPairs(directory, archiveOf(directory, current.certificate));
    const key = createPrivateKey(next.key).export({ format: 'pem', type: 'pkcs8' });
    writeFileAtomically(filesOf(directory, 'ca').keyFile, key, PRIVATE);
  }
  const { certificate } = next ?? current;
  const isStale = (file: string): boolean => !isSignedBy(file, certificate);
  await renewCertificates({ directory, hosts: null, users: [], days }, isStale);
  await renewRevocations(directory, days);
  removeDurablySync(nextFileOf(directory));
  const archive = archiveOf(directory, replaced[0] ?? current.certificate);
  return (
    `The certificates in ${directory} are from the new CA. The previous certificates and keys are in ${archive}.\n` +
    `${DEPLOY}, and then run --stage retire.`
  );
}

function retire({ directory, next, trusted, replaced }: Rotation): string {
  if (next !== null) throw outOfOrder('retire', 'issue');
  if (!existsSync(join(directory, 'old-ca'))) throw outOfOrder('retire', 'trust');
  const retained = trusted.filter((ca) => !replaced.includes(ca));
  const file = writeTrusted(directory, retained);
  return `${file} no longer has the old CA.\n${DEPLOY}; \`certs install\` requires --replace-ca.`;
}

function outOfOrder(stage: string, expected: string): CertificateError {
  return new CertificateError(
    `cannot run stage ${stage}, because the next stage is ${expected}; run --stage ${expected}. Nothing was changed`,
  );
}

function nextFileOf(directory: string): string {
  return join(directory, 'ca-next.pem');
}

function archiveOf(directory: string, ca: string): string {
  return join(directory, 'old-ca', new X509Certificate(ca).serialNumber);
}

function writeTrusted(directory: string, cas: readonly string[]): string {
  const file = filesOf(directory, 'ca').certFile;
  writeFileAtomically(file, `${[...new Set(cas)].join('\n')}\n`);
  return file;
}

/**
 * The copy is a certificate directory of the stage `trust`, which a host that missed that stage can install.
 */
function copyPairs(directory: string, archive: string): void {
  makeDirectoryDurablySync(archive, 0o700);
  for (const name of readdirSync(directory).filter((file) => /\.(crt|key)$/.test(file))) {
    writeFileAtomically(join(archive, name), readSettingFile(join(directory, name)), PRIVATE);
  }
}

function isSignedBy(file: string, ca: string): boolean {
  const { publicKey } = new X509Certificate(ca);
  return existsSync(file) && new X509Certificate(readSettingFile(file)).verify(publicKey);
}
