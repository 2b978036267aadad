/** A new cluster whose third host is lost during the bootstrap, and is replaced much later. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { mkdirSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { encodeJson } from '@conclave/recovery';
import { clusterId, memberId } from '@conclave/storage';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { verifyWrites } from '../testing/cluster/membership.js';
import { healthy, httpGet, until } from '../testing/process.js';

let cluster: TestCluster;
afterEach(() => cluster.stop());

const idOf = ({ peerUrl }: MemberSlot): bigint => memberId([peerUrl], 'etcd-cluster');

/** Reports an empty member at the peer URL, and never starts one. Resolves to a function that stops that. */
async function consentAs(member: MemberSlot): Promise<() => Promise<unknown>> {
  const ids = { clusterId: clusterId(cluster.members.map(idOf)), memberId: idOf(member) };
  const status = encodeJson({ type: 'empty', ...ids, incarnation: 1n, restores: false });
  const server = createServer((request, response) =>
    response.writeHead(request.url === '/join' ? 200 : 503).end(status),
  ).listen(Number(new URL(member.peerUrl).port), '127.0.0.1');
  await once(server, 'listening');
  return () => {
    server.close().closeAllConnections();
    return once(server, 'close');
  };
}

test('a quorum has every feature, and the last member joins later', async () => {
  cluster = await TestCluster.start({ members: 0, flags: ['--bcrypt-cost=4', '--enable-v2'] });
  for (const name of ['m1', 'm2', 'm3']) await cluster.newMember(name);
  // The member with the lowest ID decides.
  const byId = cluster.members.toSorted((x, y) => (idOf(x) < idOf(y) ? -1 : 1));
  const [a, b, late] = byId as [MemberSlot, MemberSlot, MemberSlot];
  const archive = join(cluster.directory, 'archive');
  mkdirSync(archive);
  const stopConsenting = await consentAs(late);
  for (const member of [a, b])
    cluster.startMember(member, [`--backup-url=${pathToFileURL(archive).href}`]);
  await healthy([a, b]).finally(stopConsenting);
  for (const step of ['user add root:secret', 'user grant-role root root', 'put key value']) {
    const args = [...step.split(' '), '--command-timeout=30s'];
    expect(await etcdctl(a.clientUrl, args)).toMatchObject({ code: 0 });
  }
  expect((await fetch(`${a.clientUrl}/v2/keys/a?value=1`, { method: 'PUT' })).status).toBe(201);
  await until('the write is backed up', async () => {
    const pages = await Promise.all([a, b].map(({ clientUrl }) => httpGet(`${clientUrl}/metrics`)));
    return pages.some(({ body }) => /^conclave_archive_revision 2$/m.test(body));
  });
  expect((await etcdctl(a.clientUrl, ['member', 'list'])).stdout).toContain('unstarted');

  cluster.startMember(late);
  await healthy(late);
  await verifyWrites(cluster, []);
});
