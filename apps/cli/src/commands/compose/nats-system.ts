/** Requests to the NATS servers on three hosts. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { NatsConnection } from '@nats-io/transport-node';
import { readSecret } from './files.js';

const STALLED_NS = 60e9;
const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

export async function connectToNats(
  user: 'system' | 'feed',
  project: string,
  hosts: readonly string[],
  timeoutMs: number,
): Promise<NatsConnection> {
  const { connect } = await import('@nats-io/transport-node');
  return connect({
    servers: ['localhost', ...hosts].map((host) => `${host}:4222`),
    noRandomize: true,
    timeout: timeoutMs,
    user,
    pass: readSecret(join(project, 'secrets', `nats-${user}`)),
    tls: { caFile: join(project, 'pki', 'ca.crt') },
  });
}

/**
 * NATS stores only this hash of a server's name. After a restart, it has no name for a server that is down.
 */
export function natsPeerId(name: string): string {
  const digest = createHash('sha256').update(name).digest().subarray(0, 8);
  return [...digest].map((byte) => DIGITS[byte % DIGITS.length]).join('');
}

/** Returns the `natsPeerId` of each server that counts toward the quorum of JetStream. */
export async function natsPeers(nats: NatsConnection, timeoutMs: number): Promise<string[]> {
  type MetaCluster = { leader: string; replicas?: { peer: string }[] };
  const options = JSON.stringify({ leader_only: true });
  const reply = await nats.request('$SYS.REQ.SERVER.PING.JSZ', options, { timeout: timeoutMs });
  const { leader, replicas = [] } = reply.json<{ data: { meta_cluster: MetaCluster } }>().data
    .meta_cluster;
  return [natsPeerId(leader), ...replicas.map(({ peer }) => peer)];
}

/**
 * Returns the servers that run, but whose replica of a stream has not responded to its leader for a minute.
 */
export async function stalledReplicas(nats: NatsConnection, timeoutMs: number): Promise<string[]> {
  type Replica = { name: string; current: boolean; offline?: boolean; active: number };
  const reply = await nats.request('$JS.API.STREAM.LIST', '', { timeout: timeoutMs });
  const { streams, error } = reply.json<{
    streams?: { cluster?: { replicas?: Replica[] } }[] | null;
    error?: { description: string };
  }>();
  if (error) throw new Error(error.description);
  return (streams ?? [])
    .flatMap(({ cluster }) => cluster?.replicas ?? [])
    .filter(({ current, offline, active }) => !current && !offline && active > STALLED_NS)
    .map(({ name }) => name);
}
