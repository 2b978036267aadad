import type { Http1Handler, Tls } from '@conclave/sockets';
import {
  type PeerReport,
  RECOVERY_PATH,
  type RemoteCluster,
  areForked,
  copyOfSummary,
  decodeRecoveryStatus,
} from '@conclave/recovery';
import { type PeerAddresses, isOlderVersion, negotiatedVersion } from '@conclave/peer-links';
import { type Machine, type MemberRecord, timelineSummaryOf } from '@conclave/statemachine';
import { type Probe, type Revision, hexId } from '@conclave/base';
import type { HashResult } from '@conclave/mvcc';
import type { MemberHash, StateHash } from '@conclave/replica';
import { EtcdError, type TimelineSummary } from '@conclave/wire';
import { PLAIN_TEXT, sendBody } from '@conclave/client-endpoints';
import {
  readBody,
  requestPeer,
  requestPeerHedged,
  unexpectedResponseText,
} from './peer-request.js';

type HashedState = Pick<Machine, 'store' | 'timeline' | 'appliedIndex'>;

const FETCH_MS = 5_000;
const CLUSTER_ID_HEADER = 'x-etcd-cluster-id';
/** Conclave's own header: the cluster's feature number, which a joining member must support. */
const FEATURE_HEADER = 'x-conclave-feature';
const LEADER_HEADER = 'x-conclave-has-leader';

/**
 * Serves the plain HTTP routes of the peer port: the member list for joining members, the state
 * hash, and the routes that etcd's tools query. Downgrades are always reported as disabled.
 */
export function peerHttp(
  clusterId: () => bigint,
  machine: () => Pick<Machine, 'members' | 'feature'> & HashedState,
  versions: () => string,
  hasLeader: () => boolean = () => false,
): Http1Handler {
  const pages = new Map<string | undefined, () => [type: string, body: string]>([
    ['/members', () => ['application/json', membersJson(machine().members)]],
    ['/version', () => ['application/json', versions()]],
    ['/downgrade/enabled', () => ['text/plain', 'false']],
  ]);
  const hash = peerHashHttp(clusterId, machine);
  return (request, response) => {
    const path = (request.url ?? '').split('?', 1)[0];
    const send = (status: number, type: string, body: string): void => {
      response.setHeader('X-Etcd-Cluster-ID', clusterId().toString(16));
      response.setHeader('X-Conclave-Feature', String(reportedFeature(machine())));
      response.setHeader(LEADER_HEADER, String(hasLeader()));
      sendBody(response, status, type, body);
    };
    if (request.method === 'GET' && path === PEER_HASH_PATH) {
      hash(request, response);
      return;
    }
    request.resume();
    const page = pages.get(path);
    if (page === undefined) send(404, PLAIN_TEXT, '404 page not found\n');
    else if (request.method !== 'GET') {
      response.setHeader('Allow', 'GET');
      send(405, PLAIN_TEXT, 'Method Not Allowed\n');
    } else send(200, ...page());
  };
}

/**
 * An initial member that finds a feature number at its first start concludes that its peers were
 * restored from a backup. A new cluster therefore reports none while a member that it
 * did not wait for is absent. The handshake still rejects a release that is too old.
 */
function reportedFeature({ feature, members }: Pick<Machine, 'members' | 'feature'>): number {
  return members.some((member) => member.incarnation === 0n && member.feature > 0) ? 0 : feature;
}

/** IDs are JSON numbers above 2^53, which `JSON.stringify` cannot write. */
function membersJson(members: readonly MemberRecord[]): string {
  const rows = members.map((m) => {
    const rest = {
      peerURLs: m.peerURLs,
      ...(m.isLearner ? { isLearner: true } : {}),
      name: m.name,
      clientURLs: m.clientURLs,
    };
    return `{"id":${m.id},${JSON.stringify(rest).slice(1)}`;
  });
  return `[${rows.join(',')}]\n`;
}

export interface JoinedCluster extends RemoteCluster {
  /** The feature number that the responding member has applied, or 0 if it sent none. */
  readonly feature: number;
  readonly isOlderRelease: boolean;
}

/** Fetches the member list from the first of `urls` that responds. */
export async function fetchCluster(
  urls: readonly string[],
  tls: Tls | null = null,
  addresses?: PeerAddresses,
): Promise<JoinedCluster> {
  const errors: string[] = [];
  for (const url of urls) {
    try {
      return await fetchFrom(url, tls, addresses);
    } catch (error) {
      errors.push(`${url}: ${(error as Error).message}`);
    }
  }
  throw new Error(`cannot fetch cluster info from peer urls: ${errors.join('; ')}`);
}

/** Describes the process at a peer URL. Only a running one serves `/members`. */
export async function queryPeer(
  url: string,
  timeoutMs: number,
  tls: Tls | null,
): Promise<PeerReport> {
  const page = requestPeerHedged(url, { path: RECOVERY_PATH, timeoutMs, tls }).then(
    ({ body, headers }) => {
      const status = decodeRecoveryStatus(body);
      return status && { ...status, isOlderRelease: isOlderVersion(negotiatedVersion(headers)) };
    },
    () => null,
  );
  const cluster = await fetchFrom(url, tls, undefined, timeoutMs).catch((error: Error) => error);
  const status = await page;
  if (status?.type !== 'member') {
    if (cluster instanceof Error) throw cluster;
    return cluster;
  }
  const {
    clusterId,
    memberId,
    commitIndex,
    clusterFeature,
    isOlderRelease,
    isForcing = false,
  } = status;
  const members = status.members.map((one) => ({ ...one, hasStarted: one.clientURLs.length > 0 }));
  const own = { memberId, commitIndex, clusterFeature, isForcing, isOlderRelease };
  return cluster instanceof Error ? { clusterId, members, ...own } : { ...cluster, ...own };
}

async function fetchFrom(
  url: string,
  tls: Tls | null,
  addresses?: PeerAddresses,
  timeoutMs = FETCH_MS,
): Promise<JoinedCluster> {
  const response = await requestPeerHedged(url, {
    path: '/members',
    timeoutMs,
    tls,
    addresses,
  });
  const { status, headers, body } = response;
  const id = String(headers[CLUSTER_ID_HEADER] ?? '');
  if (status !== 200 || !/^[\da-f]{1,16}$/.test(id))
    throw new Error(unexpectedResponseText(response));
  const header = String(headers[FEATURE_HEADER] ?? '');
  const feature = /^\d{1,9}$/.test(header) ? Number(header) : 0;
  const hasLeader = headers[LEADER_HEADER] === 'true';
  const isOlderRelease = isOlderVersion(negotiatedVersion(headers));
  const members = parseMembers(body);
  return { clusterId: BigInt(`0x${id}`), members, feature, hasLeader, isOlderRelease };
}

function parseMembers(body: string): RemoteCluster['members'] {
  // Quote the IDs first, because they do not fit in a number.
  const rows: unknown = JSON.parse(body.replace(/("id":)(\d+)/g, '$1"$2"'));
  if (!Array.isArray(rows)) throw new Error('the response is not a valid member list');
  return rows.map((row: Readonly<Record<string, unknown>> | null) => {
    const urls: unknown = row?.['peerURLs'];
    if (!/^\d{1,20}$/.test(String(row?.['id'])) || !Array.isArray(urls)) {
      throw new Error('the response is not a valid member list');
    }
    if (!urls.every((url) => typeof url === 'string'))
      throw new Error('the member list contains a peer URL that is not a string');
    const id = BigInt.asUintN(64, BigInt(String(row?.['id'])));
    const name = typeof row?.['name'] === 'string' ? row['name'] : '';
    const hasStarted = Array.isArray(row?.['clientURLs']) && row['clientURLs'].length > 0;
    return {
      id,
      name,
      peerURLs: urls,
      ...(row?.['isLearner'] === true && { isLearner: true }),
      ...(hasStarted && { hasStarted }),
    };
  });
}

const PEER_HASH_PATH = '/members/hashkv';
const TIMELINE_HEADER = 'x-conclave-history';
const REQUEST_BYTES_MAX = 4_096;
/** etcd sends the store's own message here, without the `etcdserver: ` prefix. */
const ERROR_MESSAGES: Readonly<Record<string, string>> = {
  compacted: EtcdError.COMPACTED.replace('etcdserver: ', ''),
  'future-revision': EtcdError.FUTURE_REVISION.replace('etcdserver: ', ''),
};

/**
 * etcd's HashKV protocol on the peer port: `GET /members/hashkv` with a JSON body. It needs no
 * link, so a member can compare its state with the others before it joins Raft.
 *
 * The response includes the timeline, so that a fork is not mistaken for corruption.
 */
export function peerHashHttp(clusterId: () => bigint, machine: () => HashedState): Http1Handler {
  return (request, response) => {
    const send = (status: number, body: string): void => {
      const type = status === 200 ? 'application/json' : PLAIN_TEXT;
      response.setHeader('X-Etcd-Cluster-ID', clusterId().toString(16));
      sendBody(response, status, type, body);
    };
    const requestClusterId = String(request.headers[CLUSTER_ID_HEADER] ?? '');
    if (requestClusterId !== '' && requestClusterId !== clusterId().toString(16)) {
      request.resume();
      send(412, 'cluster ID mismatch\n');
      return;
    }
    readBody(request, REQUEST_BYTES_MAX, (body) => {
      const revision = parseRevision(body);
      if (revision === null) return send(400, 'error unmarshalling request\n');
      machine().store.hashKv(revision, (result) => {
        response.setHeader(TIMELINE_HEADER, JSON.stringify(timelineSummaryOf(machine())));
        if (result.ok) send(200, responseJson(result));
        else send(400, `${ERROR_MESSAGES[result.code] ?? result.code}\n`);
      });
    });
  };
}

function parseRevision(body: string): Revision | null {
  try {
    const { revision = 0 } = JSON.parse(body) as { revision?: unknown };
    return Number.isSafeInteger(revision) ? (revision as number) : null;
  } catch {
    return null;
  }
}

function responseJson(result: Extract<HashResult, { ok: true }>): string {
  return JSON.stringify({
    header: { revision: result.revision },
    hash: result.hash,
    compact_revision: result.compactRevision,
    hash_revision: result.hashRevision,
  });
}

export interface PeerHashRequest {
  readonly clusterId: bigint;
  /** The caller's. The hash of a member with another timeline is not comparable. */
  readonly timeline: TimelineSummary;
  readonly revision: Revision;
  readonly timeoutMs: number;
  readonly tls?: Tls | null;
  readonly addresses?: PeerAddresses;
}

/**
 * Queries all members in parallel, trying each member's URLs in order. Never rejects: the result
 * for a member that does not respond is null.
 */
export function fetchHashes(
  members: readonly Pick<MemberRecord, 'id' | 'peerURLs'>[],
  request: PeerHashRequest,
  probe: Probe,
): Promise<MemberHash[]> {
  return Promise.all(
    members.map(async ({ id, peerURLs }) => {
      for (const url of peerURLs) {
        try {
          return { memberId: id, state: await fetchHash(url, request) };
        } catch (error) {
          probe.log('warn', 'failed hash kv request', {
            'remote-peer-id': hexId(id),
            'remote-peer-endpoint': url,
            'requested-revision': request.revision,
            error: (error as Error).message,
          });
        }
      }
      return { memberId: id, state: null };
    }),
  );
}

async function fetchHash(url: string, request: PeerHashRequest): Promise<StateHash> {
  const { clusterId, revision, timeoutMs, tls = null, addresses } = request;
  const { status, headers, body } = await requestPeer(url, {
    path: PEER_HASH_PATH,
    headers: {
      'Content-Type': 'application/json',
      'X-Etcd-Cluster-ID': clusterId.toString(16),
    },
    body: JSON.stringify({ revision }),
    timeoutMs,
    tls,
    // An address may lead to another member, whose hash would be attributed to this one.
    addresses: { fallbacks: () => addresses?.tunnels(url) ?? [] },
  });
  if (status !== 200) throw new Error(body.trim() || `unexpected HTTP status ${status}`);
  const timeline = JSON.parse(String(headers[TIMELINE_HEADER] ?? null)) as TimelineSummary | null;
  if (timeline !== null && areForked(copyOfSummary(timeline), copyOfSummary(request.timeline))) {
    throw new Error('the members have forked');
  }
  const parsed = JSON.parse(body) as {
    header?: { revision?: unknown };
    hash?: unknown;
    compact_revision?: unknown;
  };
  const number = (value: unknown): number => {
    if (!Number.isSafeInteger(value ?? 0)) throw new Error('invalid hash response');
    return (value ?? 0) as number;
  };
  return {
    hash: number(parsed.hash),
    compactRevision: number(parsed.compact_revision),
    revision: number(parsed.header?.revision),
  };
}
