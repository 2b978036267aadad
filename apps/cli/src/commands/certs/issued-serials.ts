/**
 * The serial numbers of user certificates that are not in the certificate directory, so that `certs
 * revoke USER` covers them too: those that `certs renew` has replaced, and those of `compose credentials`
 * (ADR 42).
 */
import { X509Certificate, createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomically } from '@conclave/certs';
import { readSettingFile } from '@conclave/sockets';
import { REVOCATIONS_FILE, type Revocations } from '@conclave/wire';
import { readUserNames } from '../apply/read-declaration.js';

/** One line of issued.jsonl. */
interface IssuedSerial {
  readonly user: string;
  readonly serial: string;
  /** Null if the certificate may be renewed with the same serial number. */
  readonly untilMs: number | null;
}

const FILE = 'issued.jsonl';

export function serialOf(certificate: string): string {
  return new X509Certificate(certificate).serialNumber.toLowerCase();
}

/** Where the tools of a Compose host mount its member's data directory. */
const MEMBER_DATA = '/member-data';

/**
 * The serial numbers that every host gives to the credentials of a user: the revoked generations, and then
 * the current one.
 */
export function credentialSerials(user: string, revoked: ReadonlySet<string>): string[] {
  for (const serials: string[] = []; ;) {
    const digest = createHash('sha256').update(`${serials.length} ${user}`).digest('hex');
    const serial = `4${digest.slice(0, 31)}`;
    serials.push(serial);
    if (!revoked.has(serial)) return serials;
  }
}

/** Returns the serial numbers that this host's member rejects, or null if they are unknown. */
export function revokedByMember(dataDir = MEMBER_DATA): string[] | null {
  const file = join(dataDir, REVOCATIONS_FILE);
  if (!existsSync(file)) return existsSync(join(dataDir, 'member')) ? [] : null;
  try {
    return [...(JSON.parse(readFileSync(file, 'utf8')) as Revocations).serials];
  } catch {
    return null;
  }
}

export function recordSerial(directory: string, issued: IssuedSerial): void {
  const all = readSerials(directory);
  if (all.some(({ serial }) => serial === issued.serial)) return;
  const text = [...all, issued].map((one) => `${JSON.stringify(one)}\n`).join('');
  const { uid, gid } = statSync(directory);
  const owner = process.getuid?.() === 0 ? { uid, gid } : {};
  writeFileAtomically(join(directory, FILE), text, { mode: 0o644, ...owner });
}

/** Returns nothing for an unknown user, so that a mistyped name is an error. */
export function issuedSerials(
  directory: string,
  user: string,
  revoked: ReadonlySet<string>,
): string[] {
  const recorded = readSerials(directory).flatMap((one) => (one.user === user ? one.serial : []));
  if (!isHostsDirectory(directory)) return recorded;
  const isKnown =
    recorded.length > 0 ||
    existsSync(join(directory, `user-${user}.crt`)) ||
    declaresUser(join(directory, '..', 'access.yml'), user);
  return isKnown ? [...recorded, ...credentialSerials(user, revoked)] : [];
}

/** Reports whether this is the `pki` of `compose init`, of which other hosts have copies. */
export function isHostsDirectory(directory: string): boolean {
  return existsSync(join(directory, '..', 'secrets', 'nats-system'));
}

function declaresUser(access: string, user: string): boolean {
  const names = readUserNames(access);
  if (typeof names !== 'string') return names.has(user);
  // The argument may be a certificate file instead of a user.
  if (statSync(user, { throwIfNoEntry: false })?.isFile()) return false;
  // A revocation is urgent, and the lookup only detects a mistyped name, so any key of that name suffices.
  const text = ` ${readSettingFile(access).toString()}`
    .replace(/["']/g, '')
    .replace(/[\s{,]/g, ' ');
  if (text.includes(` ${user}:`)) return true;
  throw new Error(`cannot look up the user ${user} in ${access}: ${names}; correct the file`);
}

function readSerials(directory: string): IssuedSerial[] {
  const file = join(directory, FILE);
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : [];
  try {
    return lines
      .map((line) => JSON.parse(line) as IssuedSerial)
      .filter(({ untilMs }) => untilMs === null || untilMs > Date.now());
  } catch (error) {
    const advice = 'restore the file, or delete the damaged line';
    throw new Error(`${file}: ${(error as Error).message}; ${advice}`, { cause: error });
  }
}
