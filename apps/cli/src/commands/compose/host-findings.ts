/**
 * The findings of `doctor` that need the files of a Compose deployment: `.env`, `pki` and the host's state.
 */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { escapeText, shellWord } from '@conclave/base';
import { readCertificate } from '@conclave/certs';
import { type Finding, plural } from '@conclave/diagnostics';
import type { Member } from '@conclave/wire';
import type { Environment } from '../../shared/command.js';
import { failureText } from '../../shared/subcommand/errors.js';
import { casIn, filesOf, listIn } from '../certs/certificate-directory.js';
import { isHostsDirectory, serialOf } from '../certs/issued-serials.js';
import { scaledMs, within } from '../doctor/deadline.js';
import { failedCheck } from '../doctor/failed-check.js';
import { readIfExists } from './files.js';
import { listedHosts } from './host-endpoints.js';
import {
  STATE_DIRECTORY,
  STATUS_INTERVAL_MS,
  readCredentialRecords,
  readStatus,
} from './host-state.js';
import { holdsCaKey } from './issue.js';
import { connectToNats, natsPeerId, natsPeers, stalledReplicas } from './nats-system.js';
import { daysLeft } from './renewal.js';
import { serialsIn } from './revocations.js';
import { checkInitialAccess } from './initial-access.js';
import type { Endpoints } from '../../shared/connection/endpoints.js';

const TIMEOUT_MS = 3_000;
const CONNECT_TIMEOUT_MS = 2_000;
const WARNING_DAYS = 90;
const CA_WARNING_DAYS = 365;
/** Credentials that expired longer ago than this belong to a service that no longer runs. */
const ABANDONED_DAYS = 30;
const SERVICE_PORTS = { discovery: 8087, nats: 4222 };
const IMPACTS = {
  renewal: "this host's certificates expire, and pki/revoked.crl does not reach its servers",
  discovery: 'new hosts depend on the remaining discovery services',
  nats: 'the change feed stops if most NATS servers are down',
};
const FAILED_CHECK_ADVICE =
  'correct that error, and repeat this command; if the host is only slow, raise --command-timeout';
const REMOVE_HOST = 'docker compose run --rm conclavectl compose remove-host';

type ListedMember = Pick<Member, 'name' | 'peerURLs'> & { readonly isDown?: boolean };

/** Never rejects. `members` is null if no member has listed them. */
export async function composeFindings(
  environment: Environment,
  members: readonly ListedMember[] | null,
  {
    state = STATE_DIRECTORY,
    commandTimeoutMs = 0,
    endpoints,
  }: { state?: string; commandTimeoutMs?: number; endpoints?: Endpoints },
): Promise<Finding[]> {
  const caFile = environment['CONCLAVECTL_CACERT'];
  if (environment['CONCLAVECTL_DEPLOYMENT'] !== 'compose' || !caFile) return [];
  const pki = dirname(caFile);
  const hosts = isHostsDirectory(pki) ? listedHosts(environment) : [];
  const timeoutMs = scaledMs(TIMEOUT_MS, commandTimeoutMs);
  const connectMs = scaledMs(CONNECT_TIMEOUT_MS, commandTimeoutMs);
  const late = (): Error => new Error(`no response within ${timeoutMs / 1_000} s`);
  const orFailed = (subject: string, check: Promise<Finding[]>): Promise<Finding[]> =>
    within(timeoutMs, () => check, late).catch((error: unknown) => [
      failedCheck(subject, failureText(error), FAILED_CHECK_ADVICE),
    ]);
  const checks = [
    orFailed('the certificates', checkCertificates(pki)),
    orFailed('the credentials of services', checkCredentials(pki, state)),
    orFailed('the service renewal', checkRenewal(state)),
  ];
  if (members !== null && hosts.length > 0) {
    checks.push(
      orFailed('access.yml', checkAccess(endpoints, join(pki, '..', 'access.yml'))),
      orFailed('the hosts in .env', compareHosts(hosts, members)),
      orFailed('the NATS cluster', checkNatsPeers(join(pki, '..'), hosts, members, timeoutMs)),
      orFailed('the replicas of the NATS stream', checkReplicas(join(pki, '..'), hosts, timeoutMs)),
      ...hosts.flatMap((host) =>
        (['discovery', 'nats'] as const).map((service) =>
          orFailed(
            `the service ${service} on ${host}`,
            checkPort(host, service, members, connectMs),
          ),
        ),
      ),
    );
  }
  return (await Promise.all(checks)).flat();
}

function expiry(subject: string, days: number, cure: string): Finding {
  return {
    level: days < 0 ? 'trouble' : 'warning',
    code: 'certificate-ends',
    what: `${subject} ${days < 0 ? 'has expired' : `expires in ${plural(Math.ceil(days), 'day')}`}`,
    why: 'clients and servers reject an expired certificate',
    cure,
  };
}

async function checkCertificates(pki: string): Promise<Finding[]> {
  const caDays = Math.max(...casIn(pki).map(daysLeft));
  const rotate = 'follow "Replace the CA" in the guide of this deployment';
  const findings =
    caDays < CA_WARNING_DAYS && casIn(pki).length > 0 ? [expiry('the CA', caDays, rotate)] : [];
  if (!isHostsDirectory(pki) || holdsCaKey(pki)) return findings;
  const days = daysLeft(readIfExists(filesOf(pki, 'member').certFile));
  const cure = `this host does not have the CA's key; follow "Keep the CA's key off the hosts" in the guide to renew the certificates where the key is, and copy pki to every host`;
  return days < WARNING_DAYS ? [...findings, expiry('pki/member.crt', days, cure)] : findings;
}

async function checkCredentials(pki: string, state: string): Promise<Finding[]> {
  const revoked = await serialsIn(readIfExists(listIn(pki)));
  return readCredentialRecords(state).flatMap(({ location, certificate }) => {
    if (certificate === '' || revoked.has(serialOf(certificate))) return [];
    const days = daysLeft(certificate);
    if (days >= WARNING_DAYS || days < -ABANDONED_DAYS) return [];
    const user = readCertificate(certificate).subject.commonName;
    const mount = shellWord(`${location}:/credentials`);
    const command = `docker compose run --rm -v ${mount} credentials ${shellWord(user)}`;
    const cure = `if a service still uses it, renew it with the same flags as before: ${command}`;
    return expiry(escapeText(`the certificate of ${user} in ${location}`), days, cure);
  });
}

function failing(service: keyof typeof IMPACTS, host: string, problem: string): Finding {
  return {
    level: 'warning',
    code: 'host-service-failing',
    what: `the service ${service} on ${host} does not work: ${escapeText(problem)}`,
    why: IMPACTS[service],
    cure: `on ${host}, correct any error in its log, and run: docker compose up -d ${service}`,
  };
}

async function checkAccess(endpoints: Endpoints | undefined, file: string): Promise<Finding[]> {
  // A cluster that does not respond has its own finding.
  const problem = endpoints && (await checkInitialAccess(endpoints, file).catch(() => ''));
  if (!problem) return [];
  return [
    {
      level: 'warning',
      code: 'host-service-failing',
      what: escapeText(problem),
      why: 'clients do not have the permissions that the file declares',
      cure: 'check that the file is current, and run: docker compose run --rm conclavectl apply access.yml',
    },
  ];
}

async function checkRenewal(state: string): Promise<Finding[]> {
  if (!existsSync(state)) return [];
  const status = readStatus(state);
  const isRunning = status !== null && Date.now() - status.atMs < 2 * STATUS_INTERVAL_MS;
  const problem = isRunning ? status.problem : 'it is not running';
  return problem === '' ? [] : [failing('renewal', 'this host', problem)];
}

/** A host that is down does not refuse connections, and has its own finding. */
async function checkPort(
  host: string,
  service: keyof typeof SERVICE_PORTS,
  members: readonly ListedMember[],
  timeoutMs: number,
): Promise<Finding[]> {
  const port = SERVICE_PORTS[service];
  const socket = connect({ host, port, signal: AbortSignal.timeout(timeoutMs) });
  const error = await once(socket, 'connect').then(
    () => null,
    (failure: NodeJS.ErrnoException) => failure,
  );
  socket.destroy();
  if (error === null) return [];
  if (error.code === 'ECONNREFUSED')
    return [failing(service, host, `port ${port} refuses connections`)];
  const runs = await locateMembers([host], members);
  if (!members.some((member) => !member.isDown && runs(host, member))) return [];
  throw new Error(
    `cannot connect to port ${port} (${error.name === 'AbortError' ? 'timeout' : error.code})`,
  );
}

function differing(what: string, why: string, cure: string): Finding {
  return { level: 'warning', code: 'hosts-differ', what: escapeText(what), why, cure };
}

const hostOf = ({ peerURLs }: ListedMember): string => new URL(peerURLs[0] ?? '').hostname;

/** Resolves the names, and returns a function that reports whether a host runs a member. */
async function locateMembers(
  hosts: readonly string[],
  members: readonly ListedMember[],
): Promise<(host: string, member: ListedMember) => boolean> {
  const addresses = new Map<string, string[]>();
  const lookups = [...hosts, ...members.map(hostOf)].map(async (host) => {
    const found = await lookup(host, { all: true }).catch(() => []);
    addresses.set(host, [host, ...found.map(({ address }) => address)]);
  });
  await Promise.all(lookups);
  return (host, member) =>
    addresses.get(host)?.some((one) => addresses.get(hostOf(member))?.includes(one)) === true;
}

export async function compareHosts(
  hosts: readonly string[],
  members: readonly ListedMember[],
): Promise<Finding[]> {
  const runs = await locateMembers(hosts, members);
  const absent = hosts.filter((host) => !members.some((member) => runs(host, member)));
  const unlisted = members.filter(
    (member) => member.name !== '' && !hosts.some((host) => runs(host, member)),
  );
  return [
    ...absent.map((host) =>
      differing(
        `.env lists the host ${host}, which has no member in the cluster`,
        'the cluster may tolerate fewer failures than intended',
        'start that host and read the log of its member, or replace its address in .env on all hosts',
      ),
    ),
    ...unlisted.map((member) =>
      differing(
        `.env does not list the host of ${member.name}, ${hostOf(member)}`,
        'gateways do not advertise that host, and if it is lost, it still counts toward the quorum',
        `add its address to .env on all hosts, or if it is permanently lost, run: ${REMOVE_HOST} ${shellWord(member.name)}`,
      ),
    ),
  ];
}

async function checkNatsPeers(
  project: string,
  hosts: readonly string[],
  members: readonly ListedMember[],
  timeoutMs: number,
): Promise<Finding[]> {
  const nats = await connectToNats('system', project, hosts, timeoutMs);
  const peers = await natsPeers(nats, timeoutMs).finally(() => void nats.close());
  return compareNatsPeers(peers, hosts, members);
}

export async function compareNatsPeers(
  peers: readonly string[],
  hosts: readonly string[],
  members: readonly ListedMember[],
): Promise<Finding[]> {
  const runs = await locateMembers(hosts, members);
  // A member outside the deployment, such as a standby, has no NATS server.
  const missing = members
    .filter((member) => hosts.some((host) => runs(host, member)))
    .filter(({ name }) => name !== '' && !peers.includes(natsPeerId(name)));
  if (peers.length < hosts.length && missing.length > 0) {
    return missing.map(({ name }) =>
      differing(
        `the NATS cluster does not include the host of ${name}`,
        'the next failure can stop the change feed',
        'NATS admits a removed server again after five minutes; if it does not, run on that host: docker compose restart nats',
      ),
    );
  }
  if (peers.length <= members.length) return [];
  return [
    differing(
      `NATS has ${peers.length} servers, but the cluster has ${plural(members.length, 'member')}`,
      'a lost NATS server counts toward the quorum, so the next failure can stop the change feed',
      `if a host is permanently lost, remove it by the name that its member had: ${REMOVE_HOST} NAME`,
    ),
  ];
}

async function checkReplicas(
  project: string,
  hosts: readonly string[],
  timeoutMs: number,
): Promise<Finding[]> {
  const nats = await connectToNats('feed', project, hosts, timeoutMs);
  const names = await stalledReplicas(nats, timeoutMs).finally(() => void nats.close());
  return names.map((name) => ({
    ...failing('nats', `the host of ${escapeText(name)}`, 'its replica of the stream is stalled'),
    cure: 'on that host, run: docker compose restart nats',
  }));
}
