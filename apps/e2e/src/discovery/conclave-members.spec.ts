/**
 * Bootstraps Conclave members with each discovery method: conclave-discovery, etcd's v2 keys, v3
 * discovery on etcd and on Conclave, and two services on one backend. Gateways use the same token.
 */
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { etcdctl } from '../testing/cluster/cluster.js';
import {
  DiscoveryEnvironment,
  type JoiningMember,
  type MemberKind,
  http,
} from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, healthy, httpGet, startApp, until } from '../testing/process.js';
import { ReferenceEtcd } from '../testing/etcd/reference-etcd.js';
import { ETCD_3_4 } from '../testing/etcd/releases.js';

const exhaustiveTest = exhaustiveOnly(test);

describe('Conclave members', () => {
  let environment: DiscoveryEnvironment;

  beforeEach(() => {
    environment = new DiscoveryEnvironment();
  });

  afterEach(() => environment.stop());

  async function startAll(
    flags: readonly string[],
    kinds: readonly MemberKind[],
  ): Promise<JoiningMember[]> {
    const members: JoiningMember[] = [];
    for (const [i, kind] of kinds.entries()) {
      members.push(await environment.startMember(kind, `c${i + 1}`, flags));
    }
    await healthy(members);
    return members;
  }

  const TWO: readonly MemberKind[] = ['conclave', 'conclave'];

  async function writesAndReads(endpoint: string): Promise<void> {
    expect((await etcdctl(endpoint, ['put', 'key', 'value'])).stdout).toBe('OK\n');
    expect((await etcdctl(endpoint, ['get', 'key'])).stdout).toBe('key\nvalue\n');
  }

  async function memberIds(endpoint: string): Promise<string[]> {
    const listed = (await etcdctl(endpoint, ['member', 'list'])).stdout.trim();
    return listed.split('\n').map((row) => (row.split(', ')[0] ?? '').trim());
  }

  it('bootstrap through the service, reject a fourth member, and restart without the service', async () => {
    const [port = 0] = await freePorts(1);
    const service = await environment.startDiscovery(port);
    const url = (await httpGet(`http://127.0.0.1:${port}/new?size=3`)).body;
    const flags = ['--discovery', url];
    const members = await startAll(flags, [...TWO, 'conclave']);
    const [first, second] = members as [JoiningMember, JoiningMember, JoiningMember];
    await writesAndReads(first.clientUrl);
    const registered = JSON.parse((await httpGet(url)).body) as {
      node: { nodes: { key: string }[] };
    };
    const ids = registered.node.nodes.map(({ key }) => key.split('/').at(-1) ?? '');
    expect((await memberIds(first.clientUrl)).sort()).toEqual(ids.sort());
    const late = await environment.startMember('conclave', 'c4', flags);
    expect(await late.process.ended).toMatchObject({ code: 1 });
    expect(late.process.output).toContain(
      'failed to join discovery cluster (discovery: cluster is full)',
    );
    expect(late.process.output).toContain('failed to bootstrap; discovery token was already used');
    await service.stop('SIGTERM');
    await second.process.stop('SIGKILL');
    environment.restartMember('conclave', second, flags);
    await healthy([second]);
    expect((await etcdctl(second.clientUrl, ['get', 'key'])).stdout).toBe('key\nvalue\n');
  });

  it('resume discovery after being stopped or killed while waiting', async () => {
    const [port = 0] = await freePorts(1);
    await environment.startDiscovery(port);
    const url = (await httpGet(`http://127.0.0.1:${port}/new?size=2`)).body;
    const flags = ['--discovery', url];
    const first = await environment.startMember('conclave', 'c1', flags);
    const isWaiting = async (): Promise<void> => {
      const { process: member } = first;
      await until('it waits', () => member.output.includes('"found-peers":1,"needed":1'));
    };
    await isWaiting();
    expect(await first.process.stop('SIGTERM')).toEqual({ code: null, signal: 'SIGTERM' });
    environment.restartMember('conclave', first, flags);
    await isWaiting();
    await first.process.stop('SIGKILL');
    environment.restartMember('conclave', first, flags);
    await isWaiting();
    const second = await environment.startMember('conclave', 'c2', flags);
    await healthy([first, second]);
    await writesAndReads(second.clientUrl);
    // A member that lost its data must not bootstrap the cluster again.
    await first.process.stop('SIGKILL');
    const wiped = { ...first, name: 'c1-wiped' };
    environment.restartMember('conclave', wiped, ['--name', 'c1', ...flags]);
    expect(await wiped.process.ended).toMatchObject({ code: 1 });
    expect(wiped.process.output).toContain('discovery: found duplicate id');
  });

  it('get the same IDs as etcd members', async () => {
    const [port = 0] = await freePorts(1);
    await environment.startDiscovery(port);
    const url = (await httpGet(`http://127.0.0.1:${port}/new?size=1`)).body;
    const [ours] = (await startAll(['--discovery', url], ['conclave'])) as [JoiningMember];
    const [id] = await memberIds(ours.clientUrl);
    await ours.process.stop('SIGTERM');
    const token = url.slice(url.lastIndexOf('/'));
    const api = `http://127.0.0.1:${port}/v1/clusters${token}`;
    expect((await http('DELETE', api)).status).toBe(204);
    await http('PUT', `http://127.0.0.1:${port}${token}/_config/size`, 'value=1');
    const stock = { ...ours, name: 'stock' };
    environment.restartMember('etcd', stock, ['--discovery', url]);
    await healthy([stock]);
    expect(await memberIds(stock.clientUrl)).toEqual([id]);
  });

  exhaustiveTest('bootstrap through the v2 keys of etcd', async () => {
    const registry = await ReferenceEtcd.start(['--enable-v2=true'], ETCD_3_4);
    try {
      const url = `http://${registry.endpoint}/v2/keys/_etcd/registry/by-stock-etcd`;
      expect((await http('PUT', `${url}/_config/size`, 'value=2')).status).toBe(201);
      const [first] = (await startAll(['--discovery', url], TWO)) as [JoiningMember];
      await writesAndReads(first.clientUrl);
    } finally {
      await registry.stop();
    }
  });

  it('bootstrap through v3 discovery on etcd', async () => {
    const registry = await ReferenceEtcd.start();
    try {
      const size = ['put', '/_etcd/registry/tok3/_config/size', '2'];
      await etcdctl(registry.endpoint, size);
      const flags = ['--discovery-token', 'tok3', '--discovery-endpoints', registry.endpoint];
      const [first] = (await startAll(flags, TWO)) as [JoiningMember];
      await writesAndReads(first.clientUrl);
      const late = await environment.startMember('conclave', 'c4', flags);
      expect(await late.process.ended).toMatchObject({ code: 1 });
      expect(late.process.output).toContain('discovery: cluster is full');
    } finally {
      await registry.stop();
    }
  });

  it('bootstrap through v3 discovery on a Conclave member, and through two services backed by it', async () => {
    const [registry] = (await startAll([], ['conclave'])) as [JoiningMember];
    const [one = 0, two = 0] = await freePorts(2);
    const backend = ['--backend', registry.clientUrl, '--token-ttl', '1h'];
    await environment.startDiscovery(one, backend);
    await environment.startDiscovery(two, backend);
    const url = (await httpGet(`http://127.0.0.1:${one}/new?size=3`)).body;
    const token = url.slice(url.lastIndexOf('/') + 1);
    // Each member reaches the token differently: through either service, or with v3 on the backend.
    const other = `${url.replace(`http://127.0.0.1:${one}`, `HTTP://LocalHost:${two}`)}/`;
    const v3 = ['--discovery-token', token, '--discovery-endpoints', registry.clientUrl];
    const first = await environment.startMember('conclave', 'm1', ['--discovery', url]);
    await healthy([
      await environment.startMember('conclave', 'm2', ['--discovery', other]),
      await environment.startMember('conclave', 'm3', v3),
      first,
    ]);
    await writesAndReads(first.clientUrl);
  });

  it('are found by gateways through the token, including members that are added later', async () => {
    const [port = 0, one = 0, two = 0] = await freePorts(3);
    const service = await environment.startDiscovery(port);
    const url = (await httpGet(`http://127.0.0.1:${port}/new?size=2`)).body;
    const gatewayUrl = (at: number): string => `http://127.0.0.1:${at}`;
    // One gateway starts before the members, and one after them.
    const early = startGateway(gatewayUrl(one), ['--discovery', url]);
    const members = await startAll(['--discovery', url], TWO);
    const late = startGateway(gatewayUrl(two), ['--discovery', url]);
    for (const at of [one, two]) {
      await until('the gateway is healthy', async () => {
        return (await httpGet(`${gatewayUrl(at)}/health`)).status === 200;
      });
      await writesAndReads(gatewayUrl(at));
    }
    await service.stop('SIGTERM');
    const [clientPort, peerPort] = await freePorts(2);
    const added = {
      name: 'c4',
      clientUrl: `http://127.0.0.1:${clientPort}`,
      peerUrl: `http://127.0.0.1:${peerPort}`,
      process: early,
    };
    const add = ['member', 'add', 'c4', `--peer-urls=${added.peerUrl}`];
    // As in etcd, this is rejected until the members have been connected for 5 s.
    await until('the member is added', async () => {
      return (await etcdctl(gatewayUrl(one), add)).code === 0;
    });
    const cluster = [...members, added].map((m) => `${m.name}=${m.peerUrl}`).join(',');
    const flags = ['--initial-cluster', cluster, '--initial-cluster-state', 'existing'];
    environment.restartMember('conclave', added, flags);
    await healthy([added]);
    for (const gateway of [early, late]) {
      await until('the gateway is linked to the new member', () => {
        return gateway.output.includes(`"url":"${added.peerUrl}"`);
      });
    }
    await writesAndReads(gatewayUrl(two));
  });

  function startGateway(listen: string, flags: readonly string[]): TestProcess {
    const gateway = startApp('gateway', ['--listen-client-urls', listen, ...flags]);
    environment.keep(gateway);
    return gateway;
  }
});
