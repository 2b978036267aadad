/** `conclavectl certs init|renew`. Each prints the flags that use the resulting files. */
import { resolve } from 'node:path';
import type { CommandCall } from '../../shared/command.js';
import { type Flags, readFlags } from '../../shared/flags/parse-flags.js';
import { failureText, orUsageError, withFileErrors } from '../../shared/subcommand/errors.js';
import {
  type CertificateOptions,
  type IssuedCertificates,
  type Server,
  type Setting,
  filesOf,
  initCertificates,
  renewCertificates,
  renewRevocations,
  serverSettings,
  userSettings,
  validateHost,
  validateUserName,
} from './certificate-directory.js';
import { withDirectoryLock } from './directory-lock.js';
import { CERTS } from './flags.js';
import { isHostsDirectory } from './issued-serials.js';

const DAYS_MAX = 3_650;

export const certsCommand = withFileErrors('certs', runCerts, failureText);

async function runCerts({ path, args, out }: CommandCall): Promise<void> {
  const command = orUsageError(readCerts([...path.slice(1), ...args]));
  out.line(await withDirectoryLock(command.options.directory, () => changeDirectory(command)));
}

async function changeDirectory({ subcommand, options }: CertsCommand): Promise<string> {
  const issued = await (subcommand === 'init' ? initCertificates : renewCertificates)(options);
  await renewRevocations(options.directory, options.days);
  return reportOf(issued);
}

export interface CertsCommand {
  readonly subcommand: 'init' | 'renew';
  readonly options: CertificateOptions;
}

/** Returns an error message if the arguments are invalid. */
export function readCerts(args: readonly string[]): CertsCommand | string {
  const flags = readFlags(args, CERTS);
  if (typeof flags === 'string') return flags;
  const [subcommand, directory, ...rest] = flags.words;
  if (subcommand !== 'init' && subcommand !== 'renew') {
    return `unknown command: certs ${subcommand ?? ''}`.trimEnd();
  }
  if (directory === undefined || directory === '')
    return `certs ${subcommand} requires a DIR argument`;
  const days = readDays(flags);
  if (typeof days === 'string') return days;
  if (rest.length > 0) return `unexpected argument: ${rest[0]}`;
  const listOf = (name: 'hosts' | 'users'): string[] | null => {
    const parts = flags.given(name)?.split(',') ?? null;
    return parts?.map((part) => part.trim()).filter((part) => part !== '') ?? null;
  };
  const hosts = listOf('hosts');
  const users = listOf('users') ?? (subcommand === 'init' ? [flags.text('users')] : []);
  if (hosts === null ? subcommand === 'init' : hosts.length === 0) {
    return '--hosts must list the hosts of the members and gateways, such as a.example.org,10.0.0.1';
  }
  for (const host of hosts ?? []) {
    const error = validateHost(host);
    if (error !== null) return `--hosts: ${error}`;
  }
  for (const user of users) {
    const error = validateUserName(user);
    if (error !== null) return `--users: ${error}`;
  }
  return { subcommand, options: { directory: resolve(directory), hosts, users, days } };
}

export function readDays(flags: Flags): number | string {
  const days = flags.text('days');
  if (/^[1-9]\d{0,3}$/.test(days) && Number(days) <= DAYS_MAX) return Number(days);
  return `--days must be an integer from 1 to ${DAYS_MAX}, got ${days}`;
}

export function flagsText(settings: readonly Setting[]): string {
  return settings.map((setting) => `--${setting.join('=')}`).join(' ');
}

function reportOf({ directory, users, validTo }: IssuedCertificates): string {
  const part = (title: string, lines: readonly Setting[][]): string => {
    return `${title}:\n${lines.map((line) => `  ${flagsText(line)}`).join(' \\\n')}`;
  };
  const server = (program: string, name: Server): string =>
    part(`${program} flags (use https URLs)`, serverSettings(directory, name));
  const summary = `Wrote certificates to ${directory}, valid until ${validTo.toISOString().slice(0, 10)}`;
  if (isHostsDirectory(directory)) {
    return `${summary}\nCopy them to pki on every host, and run there: docker compose up -d`;
  }
  return [
    summary,
    server('conclave-node', 'member'),
    server('conclave-gateway', 'gateway'),
    server('conclave-discovery', 'discovery'),
    ...users.map((user) =>
      part(`etcdctl and conclavectl as ${user}`, [userSettings(directory, `user-${user}`)]),
    ),
    'With systemd, use `conclavectl certs install` on each host instead of these flags.\n' +
      'For the web console, `conclavectl certs export` creates a certificate that browsers import.',
    `${filesOf(directory, 'ca').keyFile} is the CA's private key. Store it securely; members do not need it.`,
  ].join('\n\n');
}
