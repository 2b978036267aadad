/** Bootstraps members from the SRV records of a local DNS server. */
import { logged } from '../testing/cluster/auto-join.js';
import { etcdctl } from '../testing/cluster/cluster.js';
import { DiscoveryEnvironment, type JoiningMember } from '../testing/discovery/environment.js';
import { SrvDns } from '../testing/discovery/srv-dns.js';
import { healthy } from '../testing/process.js';

describe('DNS discovery', () => {
  let environment: DiscoveryEnvironment;
  let dns: SrvDns | null = null;

  beforeEach(() => {
    environment = new DiscoveryEnvironment();
  });

  afterEach(async () => {
    await environment.stop();
    dns?.stop();
  });

  const place = (name: string): Promise<JoiningMember> => environment.reserve(name);

  it('a member whose name does not resolve may hold the data, so the others wait', async () => {
    const member = await place('m1');
    const port = Number(new URL(member.peerUrl).port);
    const rows = ['localhost', 'gone.invalid'].map((target) => ({ target, port }));
    dns = await SrvDns.start(new Map([['_etcd-server._tcp.example.test', rows]]));
    const env = { NODE_OPTIONS: dns.nodeOptions(environment.directory) };
    environment.restartMember('conclave', member, ['--discovery-srv', 'example.test'], env);
    await logged(member, `gone.invalid:${port}: it is unreachable`);
  });

  it('three members bootstrap a cluster, and a member without a record is rejected', async () => {
    const members = [await place('m1'), await place('m2'), await place('m3')];
    const rows = members.map(({ peerUrl }) => {
      return { target: 'localhost', port: Number(new URL(peerUrl).port) };
    });
    dns = await SrvDns.start(new Map([['_etcd-server-x._tcp.example.test', rows]]));
    const env = { NODE_OPTIONS: dns.nodeOptions(environment.directory) };
    const flags = ['--discovery-srv', 'example.test', '--discovery-srv-name', 'x'];
    for (const member of members) environment.restartMember('conclave', member, flags, env);
    await healthy(members);
    expect([...dns.queried].sort()).toEqual([
      '_etcd-server-ssl-x._tcp.example.test',
      '_etcd-server-x._tcp.example.test',
    ]);
    const endpoint = (members[0] as JoiningMember).clientUrl;
    expect((await etcdctl(endpoint, ['put', 'key', 'value'])).stdout).toBe('OK\n');
    const listed = (await etcdctl(endpoint, ['member', 'list'])).stdout.trim().split('\n');
    expect(listed.map((row) => row.split(', ')[3]).sort()).toEqual(
      rows.map(({ port }) => `http://localhost:${port}`).sort(),
    );
    const outsider = await place('stranger');
    environment.restartMember('conclave', outsider, flags, env);
    expect(await outsider.process.ended).toMatchObject({ code: 1 });
    expect(outsider.process.output).toContain(
      'cannot find local etcd member \\"stranger\\" in SRV records',
    );
  });
});
