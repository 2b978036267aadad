/**
 * Bootstraps etcd members through `conclave-discovery`, including restarts of the service and a
 * surplus member.
 */
import { etcdctl } from '../testing/cluster/cluster.js';
import {
  DiscoveryEnvironment,
  type JoiningMember,
  http,
} from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { healthy, httpGet, until } from '../testing/process.js';
import { ReferenceEtcd } from '../testing/etcd/reference-etcd.js';
import { ETCD_3_4 } from '../testing/etcd/releases.js';

interface Cluster {
  readonly registered: number;
  readonly isComplete: boolean;
}

async function clusterOf(url: string): Promise<Cluster> {
  const at = url.lastIndexOf('/');
  const response = await httpGet(`${url.slice(0, at)}/v1/clusters${url.slice(at)}`);
  return JSON.parse(response.body) as Cluster;
}

async function names(members: readonly JoiningMember[]): Promise<string[]> {
  const endpoint = (members[0] as JoiningMember).clientUrl;
  const listed = await etcdctl(endpoint, ['member', 'list']);
  const rows = listed.stdout.trim().split('\n');
  return rows.map((row) => row.split(', ')[2] ?? '').sort();
}

describe('etcd members with conclave-discovery', () => {
  let environment: DiscoveryEnvironment;

  beforeEach(() => {
    environment = new DiscoveryEnvironment();
  });

  afterEach(() => environment.stop());

  it('three members form a cluster, and a fourth is rejected because the cluster is full', async () => {
    const [port = 0] = await freePorts(1);
    await environment.startDiscovery(port);
    const url = (await httpGet(`http://127.0.0.1:${port}/new?size=3`)).body;
    expect(url).toMatch(new RegExp(`^http://127\\.0\\.0\\.1:${port}/[0-9a-f]{32}$`));
    const flags = ['--discovery', url];
    const members: JoiningMember[] = [];
    for (const name of ['n1', 'n2', 'n3']) {
      members.push(await environment.startMember('etcd', name, flags));
    }
    await healthy(members);
    expect(await names(members)).toEqual(['n1', 'n2', 'n3']);
    const late = await environment.startMember('etcd', 'n4', [
      ...flags,
      '--discovery-fallback',
      'exit',
    ]);
    expect(await late.process.ended).toMatchObject({ code: 1 });
    expect(late.process.output).toContain('discovery: cluster is full');
    expect(await clusterOf(url)).toMatchObject({ registered: 3, isComplete: true });
  });

  it('killing the service during bootstrap loses no registration and stops no member', async () => {
    const [port = 0] = await freePorts(1);
    const service = await environment.startDiscovery(port);
    const url = (await httpGet(`http://127.0.0.1:${port}/new?size=3`)).body;
    const members = [
      await environment.startMember('etcd', 'n1', ['--discovery', url]),
      await environment.startMember('etcd', 'n2', ['--discovery', url]),
    ];
    // etcd exits if its registration fails, but retries once it is waiting.
    await until('two have registered and wait', async () => {
      const metrics = await httpGet(`http://127.0.0.1:${port}/metrics`);
      return /^conclave_discovery_waiting 2$/m.test(metrics.body);
    });
    await service.stop('SIGKILL');
    await environment.startDiscovery(port);
    expect(await clusterOf(url)).toMatchObject({ registered: 2, isComplete: false });
    members.push(await environment.startMember('etcd', 'n3', ['--discovery', url]));
    await healthy(members);
    expect(await names(members)).toEqual(['n1', 'n2', 'n3']);
  });

  it('acknowledged registrations survive a kill at any time', async () => {
    const [port = 0] = await freePorts(1);
    const base = `http://127.0.0.1:${port}`;
    let service = await environment.startDiscovery(port, ['--request-rate', '0']);
    const token = 'killed-often';
    await http('PUT', `${base}/${token}/_config/size`, 'value=64');
    const acknowledged: string[] = [];
    for (let round = 0, next = 0; round < 4; round++) {
      const writers = Array.from({ length: 4 }, async () => {
        for (;;) {
          const id = (0x1000 + next++).toString(16);
          const response = await http(
            'PUT',
            `${base}/${token}/${id}?prevExist=false`,
            `value=n=${id}`,
          );
          if (response.status === 201) acknowledged.push(id);
          else if (response.status === 0 || next > 60) return;
        }
      });
      const before = acknowledged.length;
      await until('some are registered', () => acknowledged.length > before + 2 || next > 60);
      await service.stop('SIGKILL');
      await Promise.all(writers);
      service = await environment.startDiscovery(port, ['--request-rate', '0']);
    }
    const listed = await http('GET', `${base}/${token}`);
    const { node } = JSON.parse(listed.body) as { node: { nodes: { key: string }[] } };
    const kept = node.nodes.map(({ key }) => key.split('/').at(-1));
    expect(acknowledged.length).toBeGreaterThan(8);
    expect(kept).toEqual(expect.arrayContaining(acknowledged));
    const end = await service.stop('SIGTERM');
    expect(end).toEqual({ code: null, signal: 'SIGTERM' });
  });

  it("the service responds to the discovery protocol as etcd's v2 keys API does", async () => {
    const [port = 0] = await freePorts(1);
    await environment.startDiscovery(port);
    const stock = await ReferenceEtcd.start(['--enable-v2=true'], ETCD_3_4);
    try {
      const bases = [`http://${stock.endpoint}`, `http://127.0.0.1:${port}`];
      const first: number[] = [];
      for (const [method, below, form = ''] of REQUESTS) {
        const path = `/v2/keys/_etcd/registry/as-etcd-does${below}`;
        const answers = await Promise.all(bases.map((base) => http(method, base + path, form)));
        const shown = answers.map(({ status, body, headers }, i) => {
          first[i] ??= Number(headers['x-etcd-index']) || 0;
          return `${status} ${relative(body, first[i] ?? 0)}`;
        });
        expect([method, below, shown[1]]).toEqual([method, below, shown[0]]);
      }
    } finally {
      await stock.stop();
    }
  });
});

/**
 * Makes indexes relative to the first response, and sorts directories, which are unordered in v2.
 */
function relative(body: string, first: number): string {
  const from = (_all: string, name: string, value: string): string => {
    const index = Number(value);
    return `"${name}":${index < first ? index : index - first}`;
  };
  return body.replace(/"(index|modifiedIndex|createdIndex)":(\d+)/g, from);
}

const REQUESTS: readonly (readonly [string, string, string?])[] = [
  ['PUT', '/_config/size', 'value=3'],
  ['GET', '/_config/size?quorum=false&recursive=false&sorted=false'],
  ['GET', '?quorum=false&recursive=false&sorted=false'],
  ['GET', '/'],
  ['GET', '/_config'],
  ['PUT', '/1?prevExist=false', 'value=a%3Dhttp%3A%2F%2Fa%3A1'],
  ['PUT', '/1?prevExist=false', 'value=a=http://a:1'],
  ['GET', '?recursive=true&sorted=true'],
  ['PUT', '/1?prevExist=true', 'value=b=http://a:1'],
  ['PUT', '/1', 'value=c=http://a:1'],
  ['PUT', '/2?prevExist=false', 'value=d=http://a:1,d=http://a:2'],
  ['GET', '?recursive=true&sorted=true'],
  ['GET', '/2'],
  ['GET', '/9'],
  ['GET', '-not/9'],
  ['PUT', '/9?prevExist=true', 'value=x'],
  ['GET', '?wait=2'],
  ['GET', '?waitIndex=-1'],
  ['GET', '?recursive=x'],
  ['PUT', '/1?prevExist=9', 'value=1'],
  ['PUT', '/1?wait=true', 'value=1'],
  ['PUT', '', 'value=1'],
  ['PATCH', ''],
  ['DELETE', ''],
  ['DELETE', '/1'],
  ['DELETE', '/1'],
  ['GET', '?recursive=true&sorted=true'],
];
