/**
 * Collects the facts about a cluster from the given endpoints and from every member in its member
 * list.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Status } from '@conclave/base';
import {
  type ClusterFacts,
  type EndpointFacts,
  type GatewayFacts,
  type MemberFacts,
  MetricsText,
  type PrefixFacts,
  type SilentEndpoint,
  compareMemberNames,
  isLowOnSpace,
  reportsOverload,
} from '@conclave/diagnostics';
import { isRevokedRejection } from '@conclave/grpc-client';
import { ClientError } from '@conclave/sdk';
import {
  AlarmAction,
  AuthService,
  ClusterService,
  EtcdError,
  InsightService,
  KvService,
  LeaseService,
  MaintenanceService,
  type Member,
  type QuotaListResponse,
  QuotaService,
  type StatusResponse,
} from '@conclave/wire';
import type { ConnectionSettings } from '../../shared/connection/connection-settings.js';
import { type Endpoints, isRefused } from '../../shared/connection/endpoints.js';
import { LoginError, failureText } from '../../shared/subcommand/errors.js';
import { listMembers } from '../../shared/subcommand/member-id.js';
import { type BoundedConnection, hashTimeoutMs } from './deadline.js';
import { httpGet, inspectMember, metricsAt, statusAt } from './inspect-member.js';

const READ_MS = 3_000;
/** Hashing reads the whole database, so above this size it requires `--hash`. */
const HASH_BYTES_MAX = 256 * 1024 * 1024;
/** Wait for an election in progress before reporting that there is no leader. */
const ELECTION_TRIES = 4;
const ELECTION_MS = 750;

/** Returns `EndpointFacts` if no endpoint returns its status. Rejects with a `LoginError`. `hashes` compares hashes at any database size. */
export async function inspectCluster(
  endpoints: Endpoints,
  connection: BoundedConnection,
  { hashes }: { readonly hashes: boolean },
): Promise<ClusterFacts | EndpointFacts> {
  try {
    await endpoints.client();
  } catch (error) {
    const leaderless = await findLeaderless(connection);
    if (leaderless.length === 0) throw error;
    return { silent: [], leaderless };
  }
  const { statuses, silent } = await queryEndpoints(endpoints, connection);
  if (statuses.size === 0) {
    const leaderless = await findLeaderless(connection);
    return { silent: silent.filter(({ url }) => !leaderless.includes(url)), leaderless };
  }
  endpoints.use([...statuses.keys()]);
  // A serializable read also works without a quorum.
  const listed = await listMembers(endpoints, false);
  const errors = silent.map(({ url, fault }) => [url, fault] as const);
  const known = new Map<string, StatusResponse | string>([...statuses, ...errors]);
  const seen = await inspectMembers(endpoints, connection, listed, known);
  const isOverloaded = seen.some(({ metrics }) => reportsOverload(metrics));
  const [readFault, { alarms, writeFault }, authEnabled, leases, gateways, quotas] =
    await Promise.all([
      probeRead(endpoints, isOverloaded),
      listAlarms(endpoints),
      orNull(() => isAuthOn(endpoints)),
      orNull(async () => (await endpoints.request(LeaseService.leaseLeases, {})).leases.length),
      inspectGateways([...statuses.keys()], seen, connection),
      listQuotas(endpoints, seen),
    ]);
  const prefixes = isLowOnSpace(seen, alarms)
    ? await prefixesOf(endpoints, seen, connection)
    : null;
  const { deadline } = connection;
  const hash = (): Promise<readonly MemberFacts[]> => withHashes(endpoints, seen);
  let members = seen;
  if (hashes) members = await (deadline?.suspended(hash) ?? hash());
  else if (isSmall(seen)) members = await hash();
  const isLate = deadline !== undefined && deadline.leftMs < READ_MS;
  const facts = { members, gateways, silent, readFault, writeFault, alarms, authEnabled, leases };
  return {
    ...facts,
    prefixes,
    quotas,
    isHashIncomplete: members !== seen && (hashes || isLate) && !areHashesComparable(members),
    backup: null,
    showedCertificate: (connection.tls?.files.certFile ?? '') !== '',
    nowMs: Date.now(),
  };
}

async function findLeaderless(connection: ConnectionSettings): Promise<string[]> {
  const { endpoints: urls } = connection;
  const pages = await Promise.all(urls.map((url) => httpGet(`${url}/metrics`, connection)));
  return urls.filter(
    (_, i) => new MetricsText(pages[i]?.body ?? '').value('etcd_server_has_leader') === 0,
  );
}

/** Gateways are not in the member list, so only those among the given endpoints are found. */
async function inspectGateways(
  urls: readonly string[],
  members: readonly MemberFacts[],
  connection: ConnectionSettings,
): Promise<readonly GatewayFacts[]> {
  const others = urls.filter((url) => !members.some((one) => one.url === url && one.metrics));
  const pages = await Promise.all(others.map((url) => httpGet(`${url}/metrics`, connection)));
  return others
    .map((url, i) => ({ url, metrics: new MetricsText(pages[i]?.body ?? '') }))
    .filter(({ metrics }) => !metrics.isOfMember);
}

export function silentEndpoint(url: string, fault: string): SilentEndpoint {
  return isRevokedRejection(fault) ? { url, fault, cause: 'certificate-revoked' } : { url, fault };
}

async function queryEndpoints(
  endpoints: Endpoints,
  connection: ConnectionSettings,
): Promise<{ statuses: Map<string, StatusResponse>; silent: SilentEndpoint[] }> {
  const statuses = new Map<string, StatusResponse>();
  const silent: SilentEndpoint[] = [];
  await Promise.all(
    connection.endpoints.map(async (url) => {
      const result = await statusAt(endpoints, url);
      if (typeof result !== 'string') statuses.set(url, result);
      else if (await isLeaderlessGateway(url, connection))
        silent.push({ url, fault: result, cause: 'no-usable-member' });
      else silent.push(silentEndpoint(url, result));
    }),
  );
  return { statuses, silent };
}

/** A gateway serves these pages without a member. `/readyz` would take seconds to fail. */
async function isLeaderlessGateway(url: string, connection: ConnectionSettings): Promise<boolean> {
  const page = await httpGet(`${url}/metrics`, connection);
  if (new MetricsText(page?.body ?? '').value('conclave_router_links') === null) return false;
  return (await httpGet(`${url}/health`, connection))?.body.includes('NO LEADER') === true;
}

/** A member that does not respond is queried only once. */
async function inspectMembers(
  endpoints: Endpoints,
  connection: BoundedConnection,
  members: readonly Member[],
  known: ReadonlyMap<string, StatusResponse | string>,
): Promise<readonly MemberFacts[]> {
  let seen = await Promise.all(
    members.map((member) => inspectMember(endpoints, connection, member, known)),
  );
  const refresh = async (one: MemberFacts): Promise<MemberFacts> => {
    if (one.url === null) return one;
    const status = await statusAt(endpoints, one.url);
    if (typeof status === 'string' || status.header?.memberId !== one.member.ID) return one;
    return { ...one, status, ...(await metricsAt(one.url, connection, one.member)) };
  };
  for (let attempt = 1; attempt < ELECTION_TRIES; attempt++) {
    const isLed = seen.every(({ status }) => status?.leader !== 0n);
    if (isLed || (connection.deadline?.leftMs ?? Infinity) < READ_MS + ELECTION_MS) break;
    await pause(ELECTION_MS);
    seen = await Promise.all(seen.map(refresh));
  }
  return seen.toSorted(compareMemberNames);
}

/** Returns null if the request fails for any reason other than the login. */
async function orNull<T>(send: () => Promise<T>): Promise<T | null> {
  try {
    return await send();
  } catch (error) {
    if (error instanceof LoginError) throw error;
    return null;
  }
}

/** Listing alarms goes through the Raft log, so it also tests the write path without changing data. */
async function listAlarms(
  endpoints: Endpoints,
): Promise<Pick<ClusterFacts, 'alarms' | 'writeFault'>> {
  try {
    const { alarms } = await endpoints.request(MaintenanceService.alarm, {
      action: AlarmAction.GET,
    });
    return { alarms, writeFault: '' };
  } catch (error) {
    if (error instanceof LoginError) throw error;
    return { alarms: null, writeFault: isRefused(error) ? null : failureText(error) };
  }
}

/** An overloaded server queues the reads of keys. Listing the members needs a quorum too. */
async function probeRead(endpoints: Endpoints, isOverloaded: boolean): Promise<string | null> {
  const request = { key: Uint8Array.of(0), countOnly: true };
  const options = { timeoutMs: READ_MS };
  try {
    if (isOverloaded)
      await endpoints.request(ClusterService.memberList, { linearizable: true }, options);
    else await endpoints.request(KvService.range, request, options);
    return '';
  } catch (error) {
    if (!isOverloaded && failureText(error) === EtcdError.TOO_MANY_REQUESTS)
      return probeRead(endpoints, true);
    return isRefused(error) ? null : failureText(error);
  }
}

/**
 * etcd before 3.5 has no AuthStatus, but it allows an anonymous UserList only while authentication
 * is disabled.
 */
async function isAuthOn(endpoints: Endpoints): Promise<boolean> {
  try {
    return (await endpoints.request(AuthService.authStatus, {})).enabled;
  } catch (error) {
    if (isRefused(error)) return true;
    if (!(error instanceof ClientError) || error.status !== Status.UNIMPLEMENTED) throw error;
  }
  try {
    await endpoints.request(AuthService.userList, {});
    return false;
  } catch (error) {
    if (isRefused(error)) return true;
    throw error;
  }
}

/** Reports whether every reachable member has returned a hash, with the same compaction revision. */
function areHashesComparable(members: readonly MemberFacts[]): boolean {
  const hashes = members.filter(({ url }) => url !== null).map(({ hash }) => hash);
  return hashes.every(
    (hash) => hash !== null && hash.compactRevision === hashes[0]?.compactRevision,
  );
}

function isSmall(members: readonly MemberFacts[]): boolean {
  return members.every(({ status }) => (status?.dbSizeInUse ?? 0) <= HASH_BYTES_MAX);
}

/**
 * Hashes each member at the highest revision that all of them have. Members are hashed one at a
 * time, because each reads its whole store, and the others can serve clients meanwhile.
 */
async function withHashes(
  endpoints: Endpoints,
  members: readonly MemberFacts[],
): Promise<readonly MemberFacts[]> {
  const revisions = members.flatMap(({ status }) => status?.header?.revision ?? []);
  const revision = Math.min(...revisions);
  const hashed: MemberFacts[] = [];
  for (const one of members) {
    const { url } = one;
    const options = { timeoutMs: hashTimeoutMs(endpoints.connection.commandTimeoutMs) };
    const hash =
      url === null
        ? null
        : await orNull(() =>
            endpoints.requestAt(url, MaintenanceService.hashKV, { revision }, options),
          );
    hashed.push({ ...one, hash });
  }
  return hashed;
}

/** Queries every member, because each reports only the writes that it rejected itself. */
async function listQuotas(
  endpoints: Endpoints,
  members: readonly MemberFacts[],
): Promise<readonly QuotaListResponse[]> {
  const urls = members.flatMap(({ url }) => url ?? []);
  const list = (url: string): Promise<QuotaListResponse> =>
    endpoints.requestAt(url, QuotaService.list, { serializable: true }, { timeoutMs: READ_MS });
  const responses = await Promise.all(urls.map((url) => orNull(() => list(url))));
  return responses.filter((response) => response !== null);
}

/** Members sort prefixes by their keys, but one with few keys can have the most versions. */
const PREFIXES_MAX = 1_000;

/** Returns the largest prefixes. The RPC requires the root role, and `/debug/top` requires a flag. */
async function prefixesOf(
  endpoints: Endpoints,
  members: readonly MemberFacts[],
  connection: ConnectionSettings,
): Promise<readonly PrefixFacts[] | null> {
  const parse = (json: string): readonly PrefixFacts[] | null =>
    (JSON.parse(json) as { readonly prefixes?: readonly PrefixFacts[] }).prefixes ?? null;
  const top = await orNull(() =>
    endpoints.request(InsightService.top, { limit: PREFIXES_MAX }, { timeoutMs: READ_MS }),
  );
  if (top !== null) return parse(top.json);
  for (const url of members.flatMap((one) => one.url ?? [])) {
    const page = await httpGet(`${url}/debug/top?limit=${PREFIXES_MAX}`, connection);
    if (page?.status === 200) return parse(page.body);
  }
  return null;
}
