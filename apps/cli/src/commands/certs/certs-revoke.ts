/**
 * `conclavectl certs revoke` (ADR 44). It commits the revocation in the cluster, and adds it to the
 * directory's revocation list for the servers that read only such files.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { formatCount } from '@conclave/base';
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

const NOT_CONFIRMED = 'the cluster has not confirmed the revocation';

interface RevokeCall extends RevocationOptions, Pick<CommandCall, 'out' | 'err'> {
  /** Also revokes a certificate that has open peer connections. */
  readonly force: boolean;
  /** Only variables select the cluster, and the operator distributes the list, so it needs no commit. */
  readonly isListUseful: boolean;
  /** Whether a variable has the cluster's address. Otherwise, the default address is only a guess. */
  readonly hasEndpoints: boolean;
}

async function revoke({ args, environment, out, err }: CommandCall): Promise<void> {
  const flags = orUsageError(readFlags(args, [...CONNECTION, ...CERTS_REVOKE]));
  const [path, ...names] = flags.words;
  if (!path) throw new UsageError('certs revoke requires a DIR argument');
  const directory = resolve(path);
  const hasEndpoints = ['ENDPOINTS', 'DISCOVERY_SRV'].some(
    (name) => environment[`CONCLAVECTL_${name}`] || environment[`ETCDCTL_${name}`],
  );
  const isListUseful =
    !hasConnectionFlag(flags) && !isHostsDirectory(directory) && signsList({ directory, names });
  const days = orUsageError(readDays(flags));
  const force = flags.bool('force');
  const options = { directory, names, days, out, err, force, isListUseful, hasEndpoints };
  let cluster: Endpoints | null = null;
  let connectError: unknown = null;
  try {
    cluster = connect(directory, flags, environment);
  } catch (error) {
    if (!isListUseful) throw error;
    connectError = error;
  }
  if (names.length === 0 && (cluster === null || !existsSync(listIn(directory)))) {
    throw new UsageError('certs revoke requires a user name or a certificate file');
  }
  await withDirectoryLock(directory, async () => {
    if (cluster !== null) return revokeInCluster(cluster, options).finally(() => cluster.close());
    out.line(offlineText(directory, await revokeCertificates(options)));
    if (connectError !== null) {
      const reason = `${NOT_CONFIRMED}: cannot connect: ${failureText(connectError)}`;
      const advice = 'Correct the variables. If you need only the list, unset them.';
      if (hasEndpoints) throw new Error(`${reason}\n${advice}`, { cause: connectError });
      err.print(`Warning: ${reason}`);
    } else if (hasEndpoints || settingOf(flags, environment, 'cert') !== '') {
      err.print(
        `Warning: ${NOT_CONFIRMED}: the variables name no client certificate from the CA in ${directory}`,
      );
    }
  });
}

function hasConnectionFlag(flags: Flags): boolean {
  return CONNECTION.some(({ name }) => flags.isSet(name));
}

function signsList({ directory, names }: Omit<RevocationOptions, 'days'>): boolean {
  return names.length > 0 && existsSync(filesOf(directory, 'ca').keyFile);
}

/**
 * Returns null if no cluster is selected. The variables of a shell may be meant for another cluster, which
 * has users of the same names, so they count only if their certificate is from the directory's CA.
 */
function connect(directory: string, flags: Flags, environment: Environment): Endpoints | null {
  const certFile = settingOf(flags, environment, 'cert');
  const isUnrelated = certFile === '' || (existsSync(certFile) && !isIssuedIn(directory, certFile));
  if (isUnrelated && !hasConnectionFlag(flags)) return null;
  const asRoot = certFile === '' ? userSettings(directory, 'user-root') : [];
  const defaults = Object.fromEntries(
    asRoot.map(([flag, file]) => [`ETCDCTL_${flag.toUpperCase()}`, file]),
  );
  return new Endpoints(orUsageError(readConnection(flags, { ...defaults, ...environment })));
}

function isIssuedIn(directory: string, certFile: string): boolean {
  const certificate = new X509Certificate(readFileSync(certFile));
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
    return fallBackToList(call, plan, error);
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

async function fallBackToList(
  call: RevokeCall,
  plan: RevocationPlan,
  cause: unknown,
): Promise<void> {
  const { directory, out, err, isListUseful, hasEndpoints } = call;
  const reason = `${NOT_CONFIRMED}: ${failureText(cause)}`;
  const failure = (advice: string): Error => new Error(`${reason}\n${advice}`, { cause });
  // Servers may load the list, and every later revocation commits it.
  if (reason.includes(CERTIFICATE_IN_USE)) throw failure('Nothing was changed.');
  const advice = adviceAfter(plan);
  if (plan.hasServer && !isListUseful) throw failure(advice);
  const summary = signsList(call) ? await writeRevocations(call, plan) : null;
  try {
    if (summary !== null && isListUseful && !hasEndpoints) {
      out.line(offlineText(directory, summary));
      err.print(`Warning: ${reason}`);
    } else {
      if (summary !== null) out.print(summaryText(summary));
      throw failure(
        `${advice} Until then, only a server's --client-crl-file can reject the certificates.`,
      );
    }
  } finally {
    retireUsers(call, plan);
  }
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
      `${head} Run this command on a host.`,
      "If the hosts lack the CA's key, copy pki to them, and run on one: docker compose run --rm conclavectl certs revoke pki",
    ].join('\n');
  }
  return [
    `${head} Repeat this command with --endpoints, or give every server the list:`,
    `conclave-node: ${flagsText(revocationSettings(directory, 'member'))}`,
    `conclave-gateway: ${flagsText(revocationSettings(directory, 'gateway'))}`,
    'With these flags, later lists apply without a restart. Existing connections stay open.',
  ].join('\n');
}
