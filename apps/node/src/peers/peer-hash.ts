/**
 * etcd's HashKV protocol on the peer port: `GET /members/hashkv` with a JSON body. It needs no
 * link, so a member can compare its state with the others before it joins Raft.
 */
import type { IncomingMessage } from 'node:http';
import { type Probe, type Revision, hexId } from '@conclave/base';
import type { Http1Handler, Tls } from '@conclave/sockets';
import type { HashResult, MvccStore } from '@conclave/mvcc';
import type { PeerAddresses } from '@conclave/peer-links';
import type { MemberHash, StateHash } from '@conclave/replica';
import type { MemberRecord } from '@conclave/statemachine';
import { EtcdError } from '@conclave/wire';
import { requestPeer } from './peer-request.js';

export const PEER_HASH_PATH = '/members/hashkv';
const CLUSTER_ID_HEADER = 'x-etcd-cluster-id';
const REQUEST_BYTES_MAX = 4_096;
/** etcd sends the store's own message here, without the `etcdserver: ` prefix. */
const ERROR_MESSAGES: Readonly<Record<string, string>> = {
  compacted: EtcdError.COMPACTED.replace('etcdserver: ', ''),
  'future-revision': EtcdError.FUTURE_REVISION.replace('etcdserver: ', ''),
};

/** Serves the hash of `store`. */
export function peerHashHttp(clusterId: () => bigint, store: () => MvccStore): Http1Handler {
  return (request, response) => {
    const send = (status: number, body: string): void => {
      const type = status === 200 ? 'application/json' : 'text/plain; charset=utf-8';
      response.writeHead(status, {
        'Content-Type': type,
        'X-Etcd-Cluster-ID': clusterId().toString(16),
        'Content-Length': Buffer.byteLength(body),
      });
      response.end(body);
    };
    const requestClusterId = String(request.headers[CLUSTER_ID_HEADER] ?? '');
    if (requestClusterId !== '' && requestClusterId !== clusterId().toString(16)) {
      request.resume();
      send(412, 'cluster ID mismatch\n');
      return;
    }
    readRevision(request, (revision) => {
      if (revision === null) return send(400, 'error unmarshalling request\n');
      store().hashKv(revision, (result) => {
        if (result.ok) send(200, responseJson(result));
        else send(400, `${ERROR_MESSAGES[result.code] ?? result.code}\n`);
      });
    });
  };
}

function readRevision(request: IncomingMessage, done: (revision: Revision | null) => void): void {
  let body = '';
  request.setEncoding('utf8');
  request.on('data', (text: string) => {
    if (body.length <= REQUEST_BYTES_MAX) body += text;
  });
  request.on('end', () => {
    try {
      const { revision = 0 } = JSON.parse(body) as { revision?: unknown };
      done(Number.isSafeInteger(revision) ? (revision as number) : null);
    } catch {
      done(null);
    }
  });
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
  const { status, body } = await requestPeer(url, {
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
