/**
 * `conclavectl certs revoke` (ADR 44). It commits the revocation in the cluster, and adds it to the
 * directory's revocation list for the servers that read only such files.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { formatCount } from '@conclave/base';
import { AuthService } from '@conclave/wire';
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
import { commitRevocation, isUnsupported, oldGateways, publishList } from './cluster-revocation.js';
import { withDirectoryLock } from './directory-lock.js';
import { CERTS_REVOKE } from './flags.js';
import { isHostsDirectory } from './issued-serials.js';

export const certsRevoke = withFileErrors('certs', revoke, failureText);

async function revoke({ args, environment, out }: CommandCall): Promise<void> {
  const flags = orUsageError(readFlags(args, [...CONNECTION, ...CERTS_REVOKE]));
  const [path, ...names] = flags.words;
  if (!path) throw new UsageError('certs revoke requires a DIR argument');
  const directory = resolve(path);
  const options = { directory, names, days: orUsageError(readDays(flags)) };
  const cluster = connect(directory, flags, environment);
  if (names.length === 0 && (cluster === null || !existsSync(listIn(directory)))) {
    throw new UsageError('certs revoke requires a user name or a certificate file');
  }
  await withDirectoryLock(directory, async () => {
    if (cluster === null) out.line(offlineText(directory, await revokeCertificates(options)));
    else await revokeInCluster(cluster, options, out).finally(() => cluster.close());
  });
}

/**
 * Returns null if no cluster is selected. The variables of a shell may be meant for another cluster, which
 * has users of the same names, so they count only if their certificate is from the directory's CA.
 */
function connect(directory: string, flags: Flags, environment: Environment): Endpoints | null {
  const certFile = settingOf(flags, environment, 'cert');
  const isUnrelated = certFile === '' || (existsSync(certFile) && !isIssuedIn(directory, certFile));
  if (isUnrelated && !CONNECTION.some(({ name }) => flags.isSet(name))) return null;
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

async function revokeInCluster(
  cluster: Endpoints,
  options: RevocationOptions,
  out: CommandCall['out'],
): Promise<void> {
  const { directory, names } = options;
  // On a host without the CA's key, only the list keeps `renewal` from installing the next certificate.
  if (names.length > 0 && isHostsDirectory(directory)) requireCa(directory, 'the revocation list');
  const signs = names.length > 0 && existsSync(filesOf(directory, 'ca').keyFile);
  const plan = await planRevocation(options, async (name) =>
    (await cluster.request(AuthService.userList, {})).users.includes(name),
  );
  let outdated: string[];
  try {
    // The revocation may include the certificate of this connection, so it is the last request.
    outdated = await oldGateways(cluster);
    await commitRevocation(cluster, plan);
  } catch (error) {
    if (signs) await writeRevocations(options, plan);
    const advice = await adviceFor(error, cluster, directory);
    throw new Error(
      `the cluster has not confirmed the revocation: ${failureText(error)}\n${advice}`,
      { cause: error },
    );
  }
  out.print(`The cluster has committed the revocation of ${names.join(', ') || listIn(directory)}`);
  if (signs) {
    out.print(summaryText(await writeRevocations(options, plan)));
    deleteUserFiles(directory, plan.users);
  }
  if (plan.users.includes('root')) {
    out.print(`To regain access as root, run: conclavectl certs renew ${directory} --users root`);
  }
  if (outdated.length === 0) return;
  throw new Error(
    `these gateways run a release before 0.6.0, and enforce only --client-crl-file: ${outdated.join(', ')}; upgrade or stop them`,
  );
}

/** Also publishes the list, if that is the only way in which the hosts can receive it. */
async function adviceFor(error: unknown, cluster: Endpoints, directory: string): Promise<string> {
  const fallback = `Until then, only a server's --client-crl-file can reject the certificates.`;
  if (!isUnsupported(error)) return `Correct the error, and repeat this command. ${fallback}`;
  const finalize =
    'Upgrade the cluster to 0.6.0 or later, finalize the upgrade, and repeat this command.';
  if (!isHostsDirectory(directory)) return `${finalize} ${fallback}`;
  return publishList(cluster, directory).then(
    () =>
      `${finalize} Alternatively, run it on every host: within a minute, all hosts reject the certificates that this directory has recorded, but not necessarily others.`,
    (failure: unknown) =>
      `${finalize} The list has not reached the other hosts either: ${failureText(failure)}`,
  );
}

function summaryText({ file, count }: RevocationSummary): string {
  return `${file} lists ${formatCount(count, 'revoked certificate')}`;
}

function offlineText(directory: string, summary: RevocationSummary): string {
  const head = `${summaryText(summary)}\nNothing is enforced yet, because no cluster was contacted.`;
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
