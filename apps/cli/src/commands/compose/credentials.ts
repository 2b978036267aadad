/** `compose credentials`: writes the files with which one service connects as its user. */
import { chownSync, existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { readCertificate, writeFileAtomically, writeFiles } from '@conclave/certs';
import { readSettingFile } from '@conclave/sockets';
import { type FileAccess, removeDurablySync } from '@conclave/storage/files';
import { readFlags } from '../../shared/flags/parse-flags.js';
import { UsageError, orUsageError } from '../../shared/subcommand/errors.js';
import { readUserNames } from '../apply/read-declaration.js';
import { filesOf, listIn, validateUserName } from '../certs/certificate-directory.js';
import {
  credentialSerials,
  recordSerial,
  revokedByMember,
  serialOf,
} from '../certs/issued-serials.js';
import { COMPOSE_CREDENTIALS } from './flags.js';
import { locationOf, readIfExists, readSecret, writeFor, accessFor } from './files.js';
import { readCredentialRecords, writeCredentialRecord } from './host-state.js';
import { userPair } from './issue.js';
import { serialsIn } from './revocations.js';

export interface CredentialPaths {
  readonly memberData?: string;
  readonly pki: string;
  readonly natsSecret: string;
  readonly target: string;
  /** The file that declares the users. It may not exist. */
  readonly access: string;
  readonly state: string;
}

/** Returns the text to print. */
export async function writeCredentials(
  args: readonly string[],
  { pki, natsSecret, target, access, state, memberData }: CredentialPaths,
): Promise<string> {
  const flags = orUsageError(readFlags(args, COMPOSE_CREDENTIALS));
  const [user, surplus] = flags.words;
  if (user === undefined || surplus !== undefined) {
    throw new UsageError('compose credentials requires one USER argument');
  }
  const error = validateUserName(user);
  if (error !== null) throw new UsageError(error);
  if (!/^\d{1,9}$/.test(flags.text('uid'))) {
    throw new UsageError(`--uid must be a number, got ${flags.text('uid')}`);
  }
  if (!existsSync(target)) {
    throw new Error(
      `nothing is mounted at ${target}; run: docker compose run --rm -v VOLUME:${target} credentials ${user}`,
    );
  }
  const uid = Number(flags.text('uid'));
  const secret = flags.bool('feed') ? readSecret(natsSecret) : null;
  const revoked = await serialsIn(readIfExists(listIn(pki)));
  // Without the member's list, a derived number might be one that another host has revoked.
  const known = revokedByMember(memberData);
  const derived = known === null ? [] : credentialSerials(user, new Set([...revoked, ...known]));
  const { certificate, key } = await userPair(pki, user, derived.at(-1));
  if (revoked.has(serialOf(certificate))) {
    throw new Error(
      `the certificate of ${user} is revoked; where the CA's key is, run \`conclavectl certs renew pki --users ${user}\`, and copy pki here`,
    );
  }
  const certFile = join(target, 'user.crt');
  const warning = checkDeclared(user, access, certFile);
  recordSerials(pki, [readIfExists(certFile), certificate]);
  const secretAccess = prepareSecrets(uid, target, resolve(dirname(access)));
  writeFor(uid, join(target, 'ca.crt'), readSettingFile(filesOf(pki, 'ca').certFile), 0o644);
  writeFiles([
    { file: join(target, 'user.key'), content: key, access: secretAccess },
    { file: certFile, content: certificate, access: accessFor(uid, 0o644) },
  ]);
  if (secret === null) removeDurablySync(join(target, 'nats-secret'));
  else writeFileAtomically(join(target, 'nats-secret'), secret, secretAccess);
  const location = locationOf(target);
  const isRenewed = readCredentialRecords(state).some(
    (one) => one.location === location && one.isRenewed,
  );
  writeCredentialRecord(state, { location, certificate, isRenewed });
  const until = readCertificate(certificate).validTo.toISOString().slice(0, 10);
  const renewal = isRenewed
    ? ''
    : '\nThey are renewed only if the service renewal mounts them; see "Renew certificates" in the guide';
  return `Wrote the credentials of ${user} for uid ${uid}, valid until ${until}${renewal}${warning}`;
}

function recordSerials(pki: string, certificates: readonly string[]): void {
  for (const certificate of certificates.filter((pem) => pem.includes('END CERTIFICATE'))) {
    const user = readCertificate(certificate).subject.commonName;
    recordSerial(pki, { user, serial: serialOf(certificate), untilMs: null });
  }
}

/**
 * The operator must be able to copy everything in the project's directory, so there, its group can read
 * the files.
 */
function prepareSecrets(uid: number, target: string, project: string): FileAccess {
  if (process.getuid?.() !== 0 || !locationOf(target).startsWith(`${locationOf(project)}/`)) {
    return accessFor(uid);
  }
  const operator = statSync(project);
  // Docker creates a missing directory for root.
  if (statSync(target).uid === 0) chownSync(target, operator.uid, operator.gid);
  const mode = uid === operator.uid ? 0o600 : 0o640;
  return { mode, uid, gid: operator.gid };
}

/**
 * Keeps a mistyped name from replacing the credentials of a running service. A user from `user add` or from a
 * restored backup need not be declared, so in other cases, this only returns a warning.
 */
function checkDeclared(user: string, access: string, certFile: string): string {
  if (user === 'root' || !existsSync(access)) return '';
  const names = readUserNames(access);
  if (typeof names !== 'string' && names.has(user)) return '';
  const problem =
    typeof names === 'string'
      ? `cannot look up the user ${user} in ${access}: ${names}`
      : `${access} does not declare the user ${user}`;
  const current = existsSync(certFile)
    ? readCertificate(readSettingFile(certFile).toString()).subject.commonName
    : user;
  if (current === user)
    return `\nwarning: ${problem}; check the name with \`conclavectl user list\``;
  throw new Error(
    `${problem}, and the volume has the credentials of ${current}; correct the name, or use another volume`,
  );
}
