/** Clients that sync their endpoints, as go-zero does, or that watch over a WebSocket, as Vitastor does, or check gRPC health. */
import { once } from 'node:events';
import { Client } from '@conclave/sdk';
import { HealthService, ServingStatus } from '@conclave/wire';
import { WebSocket } from 'ws';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { ReferenceEtcd } from '../testing/etcd/reference-etcd.js';
import { runApp, until } from '../testing/process.js';

let cluster: TestCluster;
let reference: ReferenceEtcd;
let [member, gateway] = ['', ''];

beforeAll(async () => {
  const gatewayFlags = () => ['--advertise-client-urls=auto'];
  [cluster, reference] = await Promise.all([
    TestCluster.start({ members: 1, gateways: 1, gatewayFlags }),
    ReferenceEtcd.start(),
  ]);
  [member, gateway] = [cluster.members[0]?.clientUrl ?? '', cluster.gateways[0]?.clientUrl ?? ''];
});
afterAll(() => Promise.all([cluster?.stop(), reference?.stop()]));

test("etcd's client finds the gateway in the member list, and conclavectl the member", async () => {
  const { stdout: truth } = await etcdctl(member, ['member', 'list']);
  expect(truth).toContain(member);
  expect((await etcdctl(gateway, ['member', 'list'])).stdout).toBe(truth.replace(member, gateway));
  expect((await runApp('cli', ['member', 'list', '--endpoints', gateway])).stdout).toBe(truth);
});

/** Returns the messages of a watch on `key`, without their headers. */
async function watchOverSocket(url: string, key: string): Promise<string[]> {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v3/watch`);
  const received: string[] = [];
  socket.on('message', (data: Buffer) => received.push(String(data)));
  const expectResponse = async (action: () => unknown): Promise<void> => {
    const before = received.length;
    await action();
    await until('a response', () => received.length > before);
  };
  const send = (request: object) => expectResponse(() => socket.send(JSON.stringify(request)));
  await once(socket, 'open');
  const create = { key: btoa(key), start_revision: 0, watch_id: 4, progress_notify: true };
  await send({ create_request: create });
  await expectResponse(() => etcdctl(url, ['put', key, 'value']));
  await send({ progress_request: {} });
  await send({ cancel_request: { watch_id: '4' } });
  socket.terminate();
  return received.map((text) => JSON.stringify(JSON.parse(text)).replace(/"header":{.*?}/, ''));
}

test('a watch over a WebSocket has the same messages as on etcd', async () => {
  for (const [key, url] of Object.entries({ member, gateway })) {
    const expected = await watchOverSocket(`http://${reference.endpoint.replace(/.*\//, '')}`, key);
    expect(await watchOverSocket(url, key)).toEqual(expected);
  }
});

test('a gateway that reaches no member is live, but not serving', async () => {
  const client = new Client(gateway);
  const check = async (service: string) =>
    (await client.request(HealthService.check, { service })).status;
  try {
    await until('it is serving', async () => (await check('')) === ServingStatus.SERVING);
    await cluster.members[0]?.process.stop('SIGKILL');
    await until('it is not serving', async () => (await check('')) === ServingStatus.NOT_SERVING);
    expect(await check('liveness')).toBe(ServingStatus.SERVING);
  } finally {
    client.close();
  }
});
