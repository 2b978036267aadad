/**
 * `certs install` and `certs export`, which put existing certificates to use.
 *
 * systemd reads the installed environment files as root. The service user therefore owns only its key, and
 * cannot write to the directory.
 */
import { execFileSync } from 'node:child_process';
import { X509Certificate, createPrivateKey, randomBytes } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { shellWord } from '@conclave/base';
import {
  type CertificatePair,
  createPkcs12,
  writeFileAtomically,
  writeFiles,
} from '@conclave/certs';
import { readPemFile, readSettingFile } from '@conclave/sockets';
import { makeDirectoryDurablySync } from '@conclave/storage/files';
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
  type Server,
  exportFileOf,
  filesOf,
  isServer,
  listIn,
  revocationSettings,
  serverSettings,
  userSettings,
  validateUserName,
} from './certificate-directory.js';
import { CERTS_INSTALL } from './flags.js';
import {
  casOnlyIn,
  describeCa,
  requireFiles,
  requireInstalledCas,
  requireInstalledRevocations,
  requireOthersValid,
  requireTraversable,
  requireValidCertificate,
} from './install-checks.js';

const PREFIXES: Record<Server, string> = {
  member: 'ETCD_',
  gateway: 'CONCLAVE_GATEWAY_',
  discovery: 'CONCLAVE_DISCOVERY_',
};
const PUBLIC = { mode: 0o644 };

export const certsInstall = withFileErrors('certs', install, failureText);
export const certsExport = withFileErrors('certs', exportUser);

async function install({ args, out }: CommandCall): Promise<void> {
  const flags = orUsageError(readFlags(args, CERTS_INSTALL));
  const [source = '', ...given] = flags.words;
  const target = resolve(flags.text('dest'));
  const installed = installedIn(target);
  const names = given.length > 0 ? given : installed;
  const others = installed.filter((name) => !names.includes(name));
  if (flags.words.length === 0 || names.length === 0 || !names.every(isRole)) {
    const expected = 'DIR and one or more of member, gateway, discovery and user-NAME';
    throw new UsageError(`certs install requires ${expected}, got "${flags.words.join(' ')}"`);
  }
  // Everything is read first, so that a mistake does not leave a running server with half of its files.
  requireFiles(source, names);
  const ca = readPemFile(filesOf(source, 'ca').certFile, 'certificate');
  const pairs = names.map((name) => ({ name, pair: readPair(source, name) }));
  const uid = names.some(isServer) ? userIdOf(flags.text('owner')) : null;
  const list = existsSync(listIn(source)) ? readSettingFile(listIn(source)) : null;
  for (const name of names) requireValidCertificate(source, name);
  if (!flags.bool('replace-ca')) requireInstalledCas(source, target, names);
  requireOthersValid(source, target, others.filter(isServer));
  await requireInstalledRevocations(source, target);
  if (uid !== null) requireTraversable(target, flags.text('owner'), uid);

  const [added, dropped] = [casOnlyIn(source, target), casOnlyIn(target, source)];
  const caFile = filesOf(target, 'ca').certFile;
  makePublicDirectory(target);
  writeFileAtomically(caFile, ca, PUBLIC);
  for (const one of added) out.line(`Added a CA to ${caFile} (${describeCa(one)})`);
  for (const one of dropped) out.line(`Removed a CA from ${caFile} (${describeCa(one)})`);
  if (list !== null) {
    const verb = existsSync(listIn(target)) ? 'Replaced' : 'Installed';
    writeFileAtomically(listIn(target), list, PUBLIC);
    out.line(`${verb} the revocation list ${listIn(target)}`);
  }
  for (const { name, pair } of pairs) {
    const { certFile, keyFile } = filesOf(target, name);
    const owner = isServer(name) && uid !== null ? { uid } : {};
    writeFiles([
      { file: keyFile, content: pair.key, access: { mode: 0o600, ...owner } },
      { file: certFile, content: pair.certificate, access: PUBLIC },
    ]);
    const file = join(target, `${name}.env`);
    out.line(`Installed ${certFile} and its key; the settings are in ${file}`);
  }
  for (const name of others) {
    const [from, to] = [filesOf(source, name).certFile, filesOf(target, name).certFile];
    if (existsSync(from) && readSettingFile(from).equals(readSettingFile(to))) continue;
    out.line(`Did not replace ${to}; to update every certificate on this host, omit the names`);
  }
  // The revocation list applies to all servers on the host.
  for (const name of [...names, ...(list === null ? [] : others.filter(isServer))]) {
    const [file, settings] = [join(target, `${name}.env`), environmentOf(target, name)];
    const hasChanged = installed.includes(name) && readSettingFile(file).toString() !== settings;
    writeFileAtomically(file, settings, PUBLIC);
    if (hasChanged && isServer(name))
      out.line(`${file} has changed; restart that server to apply it`);
  }
}

function isRole(name: string): boolean {
  if (isServer(name)) return true;
  return name.startsWith('user-') && validateUserName(name.slice('user-'.length)) === null;
}

/** Returns the names that earlier runs have installed. */
function installedIn(target: string): string[] {
  return (existsSync(target) ? readdirSync(target) : [])
    .flatMap((file) => /^(.+)\.env$/.exec(file)?.[1] ?? [])
    .filter((name) => isRole(name) && existsSync(filesOf(target, name).certFile));
}

/** Every missing component gets mode 0755, whatever the caller's umask is. */
function makePublicDirectory(directory: string): void {
  const umask = process.umask(0o022);
  try {
    makeDirectoryDurablySync(directory);
  } finally {
    process.umask(umask);
  }
}

function readPair(directory: string, name: string): CertificatePair {
  const { certFile, keyFile } = filesOf(directory, name);
  const certificate = readPemFile(certFile, 'certificate').toString();
  const key = readPemFile(keyFile, 'key').toString();
  if (new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))) {
    return { certificate, key };
  }
  throw new CertificateError(`${keyFile} does not match ${certFile}; copy both files again`);
}

/** Returns null for the current user. `id` also finds the users of LDAP and other name services. */
function userIdOf(owner: string): number | null {
  let text = owner;
  try {
    if (!/^\d{1,9}$/.test(owner)) {
      text = execFileSync('id', ['-u', '--', owner], { encoding: 'utf8', stdio: 'pipe' });
    }
  } catch {
    const advice = 'create it, or set --owner to the user that runs the server';
    throw new CertificateError(`user "${owner}" does not exist; ${advice}`);
  }
  const own = process.getuid?.();
  if (Number(text) === own) return null;
  if (own === 0) return Number(text);
  throw new CertificateError(`only root can give a key to user "${owner}"; run this as root`);
}

/** A server's file is for systemd, and a user's is for a shell. */
function environmentOf(directory: string, name: string): string {
  const hasList = existsSync(listIn(directory));
  const settings = isServer(name)
    ? [...serverSettings(directory, name), hasList ? revocationSettings(directory, name) : []]
    : [userSettings(directory, name)];
  const prefix = isServer(name) ? PREFIXES[name] : 'export ETCDCTL_';
  const lines = settings.flat().map(([flag, value = 'true']) => {
    return `${prefix}${flag.toUpperCase().replaceAll('-', '_')}=${shellWord(value)}\n`;
  });
  return `# Written by conclavectl certs install, which replaces any changes.\n${lines.join('')}`;
}

async function exportUser({ args, out }: CommandCall): Promise<void> {
  const [directory = '', user, surplus] = orUsageError(readFlags(args, [])).words;
  if (user === undefined) throw new UsageError('certs export requires DIR and USER arguments');
  if (surplus !== undefined) throw new UsageError(`unexpected argument: ${surplus}`);
  const error = validateUserName(user);
  if (error !== null) throw new UsageError(error);
  const pair = readPair(directory, `user-${user}`);
  const file = exportFileOf(directory, user);
  const password = randomBytes(16).toString('hex');
  writeFileAtomically(file, await createPkcs12(pair, `Conclave ${user}`, password), {
    mode: 0o600,
  });
  out.line(`Wrote ${file} with the password ${password}`);
  const ca = filesOf(directory, 'ca').certFile;
  out.line(`Import it into the browser as a personal certificate, and ${ca} as an authority.`);
}
