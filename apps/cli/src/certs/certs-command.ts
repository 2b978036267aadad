/** `conclavectl certs init|renew|revoke`. Each prints the flags that use the resulting files. */
import { resolve } from 'node:path';
import { countText } from '@conclave/base';
import { failureText, orUsageError } from '../subcommand/errors.js';
import type { Call } from '../commands/command.js';
import { withFileErrors } from '../subcommand/report-errors.js';
import { CERTS } from '../flags/flag-table.js';
import { type Flags, readFlags } from '../flags/parse-flags.js';
import {
  type CertificateOptions,
  type MadeCertificates,
  PEER_NAME,
  filesOf,
  hostFault,
  initCertificates,
  renewCertificates,
  userFault,
} from './certificate-directory.js';
import {
  type RevocationOptions,
  type Revoked,
  renewRevocations,
  revokeCertificates,
} from './revocations.js';

const DAYS_MAX = 3_650;

export const certsCommand = withFileErrors('certs', runCerts, failureText);

async function runCerts({ path, args, out }: Call): Promise<void> {
  const { verb, options } = orUsageError(readCerts([...path.slice(1), ...args]));
  if (verb === 'revoke') return out.line(revocationText(await revokeCertificates(options)));
  const made = await (verb === 'init' ? initCertificates : renewCertificates)(options);
  await renewRevocations(options.directory, options.days);
  out.line(reportOf(made));
}

type CertsCommand =
  | { readonly verb: 'init' | 'renew'; readonly options: CertificateOptions }
  | { readonly verb: 'revoke'; readonly options: RevocationOptions };

/** Returns an error message if the arguments are invalid. */
export function readCerts(args: readonly string[]): CertsCommand | string {
  const flags = readFlags(args, CERTS);
  if (typeof flags === 'string') return flags;
  const [verb, directory, ...rest] = flags.words;
  if (verb !== 'init' && verb !== 'renew' && verb !== 'revoke') {
    return `unknown command: certs ${verb ?? ''}`.trimEnd();
  }
  if (directory === undefined || directory === '') return `certs ${verb} requires a DIR argument`;
  const days = readDays(flags);
  if (typeof days === 'string') return days;
  if (verb === 'revoke') return readRevoke(resolve(directory), rest, days, flags);
  if (rest.length > 0) return `unexpected argument: ${rest[0]}`;
  const listOf = (name: 'hosts' | 'users'): string[] | null => {
    const parts = flags.given(name)?.split(',') ?? null;
    return parts?.map((part) => part.trim()).filter((part) => part !== '') ?? null;
  };
  const hosts = listOf('hosts');
  const users = listOf('users') ?? (verb === 'init' ? [flags.text('users')] : []);
  if (hosts === null ? verb === 'init' : hosts.length === 0) {
    return '--hosts must list the hosts of the members and gateways, such as a.example.org,10.0.0.1';
  }
  for (const host of hosts ?? []) {
    const fault = hostFault(host);
    if (fault !== null) return `--hosts: ${fault}`;
  }
  for (const user of users) {
    const fault = userFault(user);
    if (fault !== null) return `--users: ${fault}`;
  }
  return { verb, options: { directory: resolve(directory), hosts, users, days } };
}

function readRevoke(
  directory: string,
  names: readonly string[],
  days: number,
  flags: Flags,
): CertsCommand | string {
  if (names.length === 0) return 'certs revoke requires a user name or a certificate file';
  const other = (['hosts', 'users'] as const).find((name) => flags.isSet(name));
  if (other !== undefined) return `certs revoke does not accept --${other}`;
  return { verb: 'revoke', options: { directory, names, days } };
}

function readDays(flags: Flags): number | string {
  const days = flags.text('days');
  if (/^[1-9]\d{0,3}$/.test(days) && Number(days) <= DAYS_MAX) return Number(days);
  return `--days must be an integer from 1 to ${DAYS_MAX}, got ${days}`;
}

function revocationText({ file, count }: Revoked): string {
  return [
    `${file} lists ${countText(count, 'revoked certificate')}`,
    `conclave-node: --client-crl-file=${file} --peer-crl-file=${file}`,
    `conclave-gateway: --client-crl-file=${file}`,
    'With these flags, later revocations apply without a restart. Existing connections stay open.',
  ].join('\n');
}

function reportOf({ directory, users, validTo }: MadeCertificates): string {
  const authority = filesOf(directory, 'ca');
  const member = filesOf(directory, 'member');
  const gateway = filesOf(directory, 'gateway');
  const discovery = filesOf(directory, 'discovery');
  const serving = ({ certFile, keyFile }: typeof member): string[] => [
    `--cert-file=${certFile} --key-file=${keyFile}`,
    `--client-cert-auth --trusted-ca-file=${authority.certFile}`,
    `--peer-cert-file=${certFile} --peer-key-file=${keyFile}`,
  ];
  const trust = `--peer-trusted-ca-file=${authority.certFile}`;
  const part = (title: string, flags: readonly string[]): string => {
    return `${title}:\n${flags.map((line) => `  ${line}`).join(' \\\n')}`;
  };
  return [
    `Wrote certificates to ${directory}, valid until ${validTo.toISOString().slice(0, 10)}`,
    part('conclave-node flags (use https URLs)', [
      ...serving(member),
      `--peer-client-cert-auth ${trust}`,
      `--peer-cert-allowed-hostname=${PEER_NAME}`,
    ]),
    part('conclave-gateway flags (use https URLs)', [...serving(gateway), trust]),
    part('conclave-discovery flags (use https URLs)', [
      `--cert-file=${discovery.certFile} --key-file=${discovery.keyFile}`,
    ]),
    ...users.map((user) => {
      const { certFile, keyFile } = filesOf(directory, `user-${user}`);
      const files = `--cacert=${authority.certFile} --cert=${certFile} --key=${keyFile}`;
      return part(`etcdctl and conclavectl as ${user}`, [files]);
    }),
    `${authority.keyFile} is the CA's private key. Store it securely; members do not need it.`,
  ].join('\n\n');
}
