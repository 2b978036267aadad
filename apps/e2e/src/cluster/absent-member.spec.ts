/** A new cluster whose third host is lost during the bootstrap, and is replaced much later. */
import { join } from 'node:path';
import { mkdirSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { startWithoutLast } from '../testing/cluster/absent-member.js';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { verifyWrites } from '../testing/cluster/membership.js';
import { healthy, httpGet, until } from '../testing/process.js';

let cluster: TestCluster;
afterEach(() => cluster.stop());

test('a quorum has every feature, and the last member joins later', async () => {
  cluster = await TestCluster.start({ members: 0, flags: ['--bcrypt-cost=4', '--enable-v2'] });
  for (const name of ['m1', 'm2', 'm3']) await cluster.newMember(name);
  const archive = join(cluster.directory, 'archive');
  mkdirSync(archive);
  const members = await startWithoutLast(cluster, [`--backup-url=${pathToFileURL(archive).href}`]);
  const [a, b, late] = members as [MemberSlot, MemberSlot, MemberSlot];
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
