/**
 * `conclavectl certs revoke` (ADR 44). It commits the revocation in the cluster, and adds it to the
 * directory's revocation list for the servers that read only such files. It succeeds without a commit
 * only with `--list-only`.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { formatCount } from '@conclave/base';
import { readSettingFile } from '@conclave/sockets';
import { AuthService, CERTIFICATE_IN_USE } from '@conclave/wire';
import type { CommandCall, Environment } from '../../shared/command.js';
import { readConnection, settingOf } from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { CONNECTION } from '../../shared/flags/flag-table.js';
import { type Flags, readFlags } from '../../shared/flags/parse-flags.js';
import {
  UsageError,
  failureText,
  orUsageError,
  withFileErrors,
} from '../../shared/subcommand/errors.js';
import {
  type RevocationOptions,
  type RevocationPlan,
  type RevocationSummary,
  casIn,
  deleteUserFiles,
  filesOf,
  listIn,
  planRevocation,
  requireCa,
  revocationSettings,
  revokeCertificates,
  userSettings,
  writeRevocations,
} from './certificate-directory.js';
import { flagsText, readDays } from './certs-command.js';
import { commitRevocation, publishedSerials, requireAllMembers } from './cluster-revocation.js';
import { withDirectoryLock } from './directory-lock.js';
import { CERTS_REVOKE } from './flags.js';
import { isHostsDirectory, revokedByMember } from './issued-serials.js';

export const certsRevoke = withFileErrors('certs', revoke, failureText);

interface RevokeCall extends RevocationOptions, Pick<CommandCall, 'out'> {
  /** Also revokes a certificate that has open peer connections. */
  readonly force: boolean;
}

async function revoke({ args, environment, out }: CommandCall): Promise<void> {
  const flags = orUsageError(readFlags(args, [...CONNECTION, ...CERTS_REVOKE]));
  const [path, ...names] = flags.words;
  if (!path) throw new UsageError('certs revoke requires a DIR argument');
  const directory = resolve(path);
  const days = orUsageError(readDays(flags));
  const options = { directory, names, days, out, force: flags.bool('force') };
  const isListOnly = flags.bool('list-only');
  if (names.length === 0 && (isListOnly || !existsSync(listIn(directory)))) {
    throw new UsageError('certs revoke requires a user name or a certificate file');
  }
  if (isListOnly && hasConnectionFlag(flags))
    throw new UsageError('--list-only does not connect to a cluster; remove the connection flags');
  const cluster = isListOnly ? null : connect(directory, flags, environment);
  await withDirectoryLock(directory, async () => {
    if (cluster !== null) return revokeInCluster(cluster, options).finally(() => cluster.close());
    out.line(offlineText(directory, await revokeCertificates(options)));
  });
}

function hasConnectionFlag(flags: Flags): boolean {
  return CONNECTION.some(({ name }) => flags.isSet(name));
}

function signsList({ directory, names }: Omit<RevocationOptions, 'days'>): boolean {
  return names.length > 0 && existsSync(filesOf(directory, 'ca').keyFile);
}

/**
 * Throws if no cluster is selected. The variables of a shell may be meant for another cluster, which
 * has users of the same names, so they count only if their certificate is from the directory's CA.
 */
function connect(directory: string, flags: Flags, environment: Environment): Endpoints {
  const certFile = settingOf(flags, environment, 'cert');
  const isUnrelated = certFile === '' || (existsSync(certFile) && !isIssuedIn(directory, certFile));
  if (isUnrelated && !hasConnectionFlag(flags))
    throw new UsageError(
      `no cluster is selected, so nothing was revoked; pass --endpoints, or set ETCDCTL_CERT to a certificate from the CA in ${directory}. To write only the revocation list, add --list-only`,
    );
  const asRoot = certFile === '' ? userSettings(directory, 'user-root') : [];
  const defaults = Object.fromEntries(
    asRoot.map(([flag, file]) => [`ETCDCTL_${flag.toUpperCase()}`, file]),
  );
  return new Endpoints(orUsageError(readConnection(flags, { ...defaults, ...environment })));
}

function isIssuedIn(directory: string, certFile: string): boolean {
  const certificate = new X509Certificate(readSettingFile(certFile));
  return casIn(directory).some((ca) => certificate.verify(new X509Certificate(ca).publicKey));
}

async function revokeInCluster(cluster: Endpoints, call: RevokeCall): Promise<void> {
  const { directory, names, out } = call;
  const isHost = isHostsDirectory(directory);
  // On a host without the CA's key, only the list keeps `renewal` from installing the next certificate.
  if (names.length > 0 && isHost) requireCa(directory, 'the revocation list');
  // If the cluster is down, the next request reports it.
  const published = isHost ? await publishedSerials(cluster, directory).catch(() => []) : [];
  const plan = await planRevocation(
    call,
    async (name) => (await cluster.request(AuthService.userList, {})).users.includes(name),
    [...published, ...(revokedByMember() ?? [])],
  );
  try {
    if (plan.hasServer) await requireAllMembers(cluster);
    // The revocation may include the certificate of this connection, so it is the last request.
    await commitRevocation(cluster, plan, call.force);
  } catch (error) {
    return failWithList(call, plan, error);
  }
  out.print(`The cluster has committed the revocation of ${names.join(', ') || listIn(directory)}`);
  if (signsList(call)) out.print(summaryText(await writeRevocations(call, plan)));
  retireUsers(call, plan);
}

/** If a user's files remained, the next `certs renew` would issue a valid certificate. */
function retireUsers(call: RevokeCall, { users }: RevocationPlan): void {
  const { directory, out } = call;
  if (signsList(call)) deleteUserFiles(directory, users);
  if (users.includes('root'))
    out.print(`To regain access as root, run: conclavectl certs renew ${directory} --users root`);
}

async function failWithList(
  call: RevokeCall,
  plan: RevocationPlan,
  cause: unknown,
): Promise<never> {
  const reason = `the cluster has not confirmed the revocation: ${failureText(cause)}`;
  const failure = (advice: string): Error => new Error(`${reason}\n${advice}`, { cause });
  // Servers may load the list, and every later revocation commits it.
  if (reason.includes(CERTIFICATE_IN_USE)) throw failure('Nothing was changed.');
  const advice = adviceAfter(plan);
  if (plan.hasServer) throw failure(advice);
  if (signsList(call)) call.out.print(summaryText(await writeRevocations(call, plan)));
  retireUsers(call, plan);
  throw failure(
    `${advice} Until then, only a server's --client-crl-file can reject the certificates.`,
  );
}

function adviceAfter({ hasServer }: RevocationPlan): string {
  return hasServer
    ? "A server's certificate is revoked only while all members respond. Start or remove those that are down, and repeat this command."
    : 'Correct the error, and repeat this command.';
}

function summaryText({ file, count }: RevocationSummary): string {
  return `${file} lists ${formatCount(count, 'revoked certificate')}`;
}

function offlineText(directory: string, summary: RevocationSummary): string {
  const head = `${summaryText(summary)}\nNothing is enforced yet, because no cluster has committed the revocation.`;
  if (isHostsDirectory(directory)) {
    return [
      `${head} Run this command on a host, without --list-only.`,
      "If the hosts lack the CA's key, copy pki to them, and run on one: docker compose run --rm conclavectl certs revoke pki",
    ].join('\n');
  }
  return [
    `${head} Repeat this command with --endpoints instead of --list-only, or give every server the list:`,
    `conclave-node: ${flagsText(revocationSettings(directory, 'member'))}`,
    `conclave-gateway: ${flagsText(revocationSettings(directory, 'gateway'))}`,
    'With these flags, later lists apply without a restart. Existing connections stay open.',
  ].join('\n');
}
