/** Creates a cluster whose last host is lost during the bootstrap. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { encodeJson } from '@conclave/recovery';
import { clusterId, memberId } from '@conclave/storage';
import { healthy } from '../process.js';
import type { MemberSlot, TestCluster } from './cluster.js';

const idOf = ({ peerUrl }: MemberSlot): bigint => memberId([peerUrl], 'etcd-cluster');

/** Starts all members but the last of the result, which only reports that it is empty until they run. */
export async function startWithoutLast(
  cluster: TestCluster,
  flags: string[] = [],
): Promise<MemberSlot[]> {
  // The member with the lowest ID decides.
  const members = cluster.members.toSorted((x, y) => (idOf(x) < idOf(y) ? -1 : 1));
  const [present, absent] = [members.slice(0, -1), members.at(-1) as MemberSlot];
  const ids = { clusterId: clusterId(members.map(idOf)), memberId: idOf(absent) };
  const status = encodeJson({ type: 'empty', ...ids, incarnation: 1n, restores: false });
  const server = createServer((request, response) =>
    response.writeHead(request.url === '/join' ? 200 : 503).end(status),
  ).listen(Number(new URL(absent.peerUrl).port), '127.0.0.1');
  await once(server, 'listening');
  try {
    for (const member of present) cluster.startMember(member, flags);
    await healthy(present);
  } finally {
    server.close().closeAllConnections();
    await once(server, 'close');
  }
  return members;
}
