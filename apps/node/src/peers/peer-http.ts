import type { Http1Handler, Tls } from '@conclave/sockets';
import type { KnownPeer, RemoteCluster } from '@conclave/member';
import type { PeerAddresses } from '@conclave/peer-links';
import type { Machine, MemberRecord } from '@conclave/statemachine';
import { PEER_HASH_PATH, peerHashHttp } from './peer-hash.js';
import { requestPeer } from './peer-request.js';

const FETCH_MS = 5_000;
const CLUSTER_ID_HEADER = 'x-etcd-cluster-id';
/** Conclave's own header: the cluster's feature number, which a joining member must support. */
const FEATURE_HEADER = 'x-conclave-feature';

/**
 * Serves the plain HTTP routes of the peer port: the member list for joining members, the state
 * hash, and the routes that etcd's tools query. Downgrades are always reported as disabled.
 */
export function peerHttp(
  clusterId: () => bigint,
  machine: () => Pick<Machine, 'members' | 'feature' | 'store'>,
  versions: () => string,
): Http1Handler {
  const pages = new Map<string | undefined, () => [type: string, body: string]>([
    ['/members', () => ['application/json', membersJson(machine().members)]],
    ['/version', () => ['application/json', versions()]],
    ['/downgrade/enabled', () => ['text/plain', 'false']],
  ]);
  const hash = peerHashHttp(clusterId, () => machine().store);
  return (request, response) => {
    const path = (request.url ?? '').split('?', 1)[0];
    const send = (status: number, type: string, body: string): void => {
      response.writeHead(status, {
        'Content-Type': type,
        'X-Etcd-Cluster-ID': clusterId().toString(16),
        'X-Conclave-Feature': String(machine().feature),
        'Content-Length': Buffer.byteLength(body),
      });
      response.end(body);
    };
    if (request.method === 'GET' && path === PEER_HASH_PATH) {
      hash(request, response);
      return;
    }
    request.resume();
    const page = pages.get(path);
    if (page === undefined) send(404, 'text/plain; charset=utf-8', '404 page not found\n');
    else if (request.method !== 'GET') {
      response.setHeader('Allow', 'GET');
      send(405, 'text/plain; charset=utf-8', 'Method Not Allowed\n');
    } else send(200, ...page());
  };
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

async function fetchFrom(
  url: string,
  tls: Tls | null,
  addresses?: PeerAddresses,
): Promise<JoinedCluster> {
  const { status, headers, body } = await requestPeer(url, {
    path: '/members',
    timeoutMs: FETCH_MS,
    tls,
    addresses,
  });
  const id = String(headers[CLUSTER_ID_HEADER] ?? '');
  if (status !== 200 || !/^[\da-f]{1,16}$/.test(id))
    throw new Error(`unexpected response (HTTP status ${status})`);
  const header = String(headers[FEATURE_HEADER] ?? '');
  const feature = /^\d{1,9}$/.test(header) ? Number(header) : 0;
  return { clusterId: BigInt(`0x${id}`), members: parseMembers(body), feature };
}

function parseMembers(body: string): KnownPeer[] {
  // Quote the IDs first, because they do not fit in a number.
  const rows: unknown = JSON.parse(body.replace(/("id":)(\d+)/g, '$1"$2"'));
  if (!Array.isArray(rows)) throw new Error('the response is not a valid member list');
  return rows.map((row: { id?: unknown; name?: unknown; peerURLs?: unknown } | null) => {
    const urls: unknown = row?.peerURLs;
    if (!/^\d{1,20}$/.test(String(row?.id)) || !Array.isArray(urls)) {
      throw new Error('the response is not a valid member list');
    }
    if (!urls.every((url) => typeof url === 'string'))
      throw new Error('the member list contains a peer URL that is not a string');
    const id = BigInt.asUintN(64, BigInt(String(row?.id)));
    return { id, name: typeof row?.name === 'string' ? row.name : '', peerURLs: urls };
  });
}
