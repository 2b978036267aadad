import { NO_PROBE } from '@conclave/base';
import { type ClusterMembership, parsePublishedCluster } from '../published-cluster.js';
import { TestDiscoveryServer } from '../testing/test-server.js';
import { joinCluster, registerIfNeeded } from './join.js';
import { MemberFinder } from './member-finder.js';
import { type PublishOutcome, publishMembership } from './publish-membership.js';
import { DEFAULT_V2_CLIENT, V2TokenClient } from './v2-client.js';

const T = '/0123456789abcdef';
let service: TestDiscoveryServer;
let client: V2TokenClient;

beforeEach(async () => {
  service = await TestDiscoveryServer.start();
  await service.request('PUT', `${T}/_config/size`, 'value=1');
  client = new V2TokenClient({ ...DEFAULT_V2_CLIENT, url: `${service.url}${T}` });
});

afterEach(() => service.stop());

/** Each member is given by its incarnation, which also determines its ID and URLs. */
function cluster(clusterId: string, ...incarnations: string[]): ClusterMembership {
  const members = incarnations.map((id) => {
    const urls = { peerURLs: [`http://h${id}:2380`], clientURLs: [`http://h${id}:2379`] };
    return { id, name: `n${id}`, ...urls, isLearner: false, incarnation: id };
  });
  return { clusterId, origin: '0', members };
}

/** A new cluster at the peer URLs of `old`. */
function restored(old: ClusterMembership, clusterId: string, origin: string): ClusterMembership {
  const members = old.members.map((m) => ({ ...m, incarnation: `${origin}${m.id}` }));
  return { clusterId, origin, members };
}

async function publish(
  membership: ClusterMembership | null,
  { renew = false, meanwhile = async (): Promise<unknown> => null } = {},
): Promise<PublishOutcome> {
  return publishMembership(client, await client.read(), renew, {
    readMembership: () => meanwhile().then(() => membership),
    clusterIdOf: (ids) => `c${ids.join('')}`,
    wallMs: () => 1_000,
  });
}

async function published(): Promise<string> {
  const found = parsePublishedCluster((await client.read()).publication);
  return `${found?.clusterId}: ${found?.members.map(({ name }) => name).join()}`;
}

test('writes only a change or a renewal', async () => {
  expect(await publish(cluster('a', '1'))).toBe('published');
  expect(await publish(cluster('a', '1'))).toBe('unchanged');
  expect(await publish(cluster('a', '1'), { renew: true })).toBe('published');
  expect(await publish(cluster('a', '1', '2'))).toBe('published');
  expect(await published()).toBe('a: n1,n2');
});

test('a leader without a quorum does not write', async () => {
  expect(await publish(null)).toBe('retry');
  expect((await client.read()).publication).toBeNull();
});

test.each([false, true])(
  'a delayed write does not replace a newer one (%s)',
  async (hasEarlier) => {
    if (hasEarlier) await publish(cluster('a', '1'));
    const meanwhile = (): Promise<unknown> => publish(cluster('a', '1', '2', '3'));
    expect(await publish(cluster('a', '1', '2'), { meanwhile })).toBe('retry');
    expect(await published()).toBe('a: n1,n2,n3');
  },
);

test('a restored cluster takes over, and the old clusters cannot take the token back', async () => {
  const first = cluster('a', '1');
  for (const id of 'abc') await publish(restored(first, id, id));
  expect(await publish(restored(first, 'a', 'a'))).toBe('superseded');
  expect(await publish(cluster('b', '9'))).toBe('superseded');
  expect(await published()).toBe('c: n1');
});

test.each([
  ['another ID, before finalization', '0', cluster('b', '3')],
  ['the same ID and another origin', 'f1', { ...cluster('a', '3'), origin: 'f2' }],
  ['further voters', 'f1', restored(cluster('b', '1', '2', '3'), 'b', 'f2')],
  ['only some of its peer URLs', 'f1', restored(cluster('b', '1'), 'b', 'f2')],
])('a cluster with %s does not overwrite the token until it is reset', async (_, origin, other) => {
  await publish({ ...cluster('a', '1', '2'), origin });
  expect(await publish(other)).toBe('foreign');
  expect(await published()).toBe('a: n1,n2');
  await service.request('DELETE', `${T}/_config/cluster`);
  expect(await publish(other)).toBe('published');
});

test('a finalized cluster binds the token to its origin', async () => {
  await publish(cluster('a', '1'));
  expect(await publish({ ...cluster('a', '1'), origin: 'f1' })).toBe('published');
  expect(await publish({ ...cluster('a', '2'), origin: 'f1' })).toBe('published');
});

test('the initial cluster is superseded even if it never published', async () => {
  await client.register('1', 'n1=http://h1:2380');
  await publish(cluster('b', '2'));
  expect(await publish(cluster('c1', '1'))).toBe('superseded');
});

test('the members that --force-new-cluster removed cannot take the token back', async () => {
  await publish(cluster('a', '1', '2', '3'));
  await publish(cluster('a', '1'));
  expect(await publish(cluster('a', '1', '2', '3'))).toBe('superseded');
});

test('a restore that keeps the cluster ID takes over', async () => {
  await publish({ ...cluster('a', '1'), origin: 'f1' });
  expect(await publish(restored(cluster('a', '1'), 'a', 'f2'))).toBe('published');
});

test('a publication of a later version is left alone until it is deleted', async () => {
  await client.publish('{"version":2}', 0);
  expect(await publish(cluster('a', '1'))).toBe('unreadable');
  expect((await service.request('DELETE', `${T}/_config/cluster`)).status).toBe(200);
  expect(await publish(cluster('a', '1'))).toBe('published');
});

test('reads a publication of version 1', async () => {
  const value =
    '{"version":1,"clusterId":"a","members":[{"id":"1","name":"n1","peerURLs":["http://h1:2380"],' +
    '"clientURLs":["http://h1:2379"],"isLearner":false,"incarnation":"1"}],"publishedMs":1000,' +
    '"formerClusterIds":["b"],"formerIncarnations":["2"]}';
  await client.publish(value, 0);
  expect(await publish(cluster('a', '1'))).toBe('unchanged');
  expect(await publish(cluster('b', '3'))).toBe('superseded');
});

test("the publication is hidden from etcd's listing, and shown by the JSON API", async () => {
  await client.register('1', 'n1=http://h1:2380');
  const listing = async (): Promise<string> =>
    (await service.request('GET', `${T}?recursive=true`)).body;
  const before = await listing();
  await publish(cluster('a', '2'));
  expect(await listing()).toBe(before);
  expect(JSON.parse((await service.request('GET', `/v1/clusters${T}`)).body)).toMatchObject({
    members: [{ name: 'n1' }],
    current: { clusterId: 'a', members: [{ name: 'n2', clientURLs: ['http://h2:2379'] }] },
  });
});

test('the service rejects an unconditional write', async () => {
  expect((await service.request('PUT', `${T}/_config/cluster`, 'value=x')).status).toBe(400);
});

test('a gateway that waits on a recreated token finds the published members', async () => {
  const found = new Promise((resolve) => {
    const finder = new MemberFinder(client, {
      probe: NO_PROBE,
      isLinked: () => false,
      found: (...result) => {
        finder.close();
        resolve(result);
      },
    });
  });
  await publish(cluster('a', '2'));
  expect(await found).toEqual([['http://h2:2380'], 0xan]);
});

test('automatic joining registers once, and only while the token needs members', async () => {
  const ids = async (id: string): Promise<string[]> => {
    const state = await registerIfNeeded(client, { id, value: `n${id}=http://h${id}:2380` });
    return state.members.map((member) => member.id);
  };
  expect([await ids('1'), await ids('1'), await ids('2')]).toEqual([['1'], ['1'], ['1']]);
});

test('a recreated token accepts no registration once a leader has published', async () => {
  await publish(cluster('a', '2'));
  const self = { id: '1', value: 'n1=http://h1:2380' };
  const ports = { probe: NO_PROBE, sleep: async () => undefined };
  await expect(joinCluster(client, self, ports)).rejects.toThrow('cluster is full');
  expect((await registerIfNeeded(client, self)).members).toEqual([]);
});

test('a copy with another name and other URLs leaves the token to its original', async () => {
  const original = { ...cluster('a', '1', '2', '3'), origin: 'e1' };
  await publish(original);
  const moved = original.members.slice(0, 1).map((m) => ({ ...m, peerURLs: ['http://s:2380'] }));
  const members = moved.map((m) => ({ ...m, name: 'staging' }));
  expect(await publish({ ...original, members })).toBe('foreign');
  expect(await publish(original)).toBe('unchanged');
  expect(await publish({ ...original, members: moved })).toBe('published');
});
