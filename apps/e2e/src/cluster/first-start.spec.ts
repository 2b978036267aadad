/** Without `--auto-join` too, a cluster is created only when every initial member is empty. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { logged } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { healthy, httpGet, runApp, startApp } from '../testing/process.js';

let cluster: TestCluster;
afterEach(() => cluster.stop());

test('two members that have lost their disks serve nothing while the third is down', async () => {
  cluster = await TestCluster.start({ members: 3 });
  const [m1, m2, m3] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await etcdctl(m3.clientUrl, ['put', 'site', 'production']);
  for (const member of cluster.members) await member.process.stop();
  for (const member of [m1, m2]) {
    rmSync(member.dataDir, { recursive: true });
    cluster.startMember(member);
  }
  for (const member of [m1, m2]) {
    await logged(member, `to have the same flags; ${m3.peerUrl}: it is unreachable`);
    expect(member.process.output).toMatch(/may hold the data.*Only if it has never run/);
    expect(await httpGet(`${member.clientUrl}/health`)).toMatchObject({ status: 0 });
  }
  cluster.startMember(m3);
  for (const member of [m1, m2]) {
    expect(await member.process.ended).toMatchObject({ code: 1 });
    expect(member.process.output).toContain('has a wiped data directory');
  }
  await m3.process.stop();
  cluster.startMember(m3, ['--force-new-cluster']);
  await healthy([m3]);
  expect((await etcdctl(m3.clientUrl, ['get', 'site'])).stdout).toContain('production');
});

test('members bootstrap over peer TLS without a CA', async () => {
  cluster = await TestCluster.start({
    members: 3,
    flags: ['--peer-auto-tls'],
    async before({ members }) {
      for (const member of members)
        Object.assign(member, { peerUrl: member.peerUrl.replace('http', 'https') });
    },
  });
  expect(await cluster.etcdctl(['put', 'k', 'v'])).toMatchObject({ code: 0 });
});

test('a forgotten --initial-advertise-peer-urls is refused before it takes a place in the token', async () => {
  cluster = await TestCluster.start({ members: 0 });
  const [port, peerPort] = await freePorts(2);
  const url = `http://127.0.0.1:${port}`;
  const registry = ['--data-dir', join(cluster.directory, 'registry')];
  const process = startApp('discovery', [...registry, '--listen-client-urls', url]);
  cluster.started.push(process);
  await healthy([{ name: 'discovery', clientUrl: url, process }]);
  const token = (await httpGet(`${url}/new?size=3`)).body;
  const flags = ['--data-dir', join(cluster.directory, 'm1'), '--discovery', token];
  // A documentation address. The member exits before it binds.
  const listen = ['--listen-peer-urls', `http://192.0.2.1:${peerPort}`];
  const clients = ['--listen-client-urls', 'http://127.0.0.1:0', '--advertise-client-urls', url];
  expect(await runApp('node', [...flags, ...listen, ...clients])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('set --initial-advertise-peer-urls'),
  });
  expect((await httpGet(token)).body).not.toContain('localhost');
});
