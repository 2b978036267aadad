import { Client, prefix } from '@conclave/sdk';
import { until } from '@conclave/testkit/until';
import type { TestServer } from './index.js';
import { startTestServer } from './testing/from-source.js';

let server: TestServer;
let client: Client;

beforeAll(async () => {
  server = await startTestServer();
});
beforeEach(() => {
  client = new Client(server.endpoint);
});
afterEach(() => client.close());
afterAll(() => server.close());

test('each server is empty and independent, and rejects commands once it is closed', async () => {
  await client.kv.put('a', '1');
  const other = await startTestServer();
  const second = new Client(other.endpoint);
  expect(await second.kv.list(prefix(''))).toMatchObject({ count: 0, revision: 1 });
  expect(await second.cluster.members()).toMatchObject([{ clientUrls: [other.endpoint] }]);
  second.close();
  await other[Symbol.asyncDispose]();
  await other.close();
  await expect(other.compact()).rejects.toThrow('the test server is closed');
});

test('advanceClock() expires exactly the leases that are past their TTL', async () => {
  const day = 24 * 3_600;
  for (const ttl of [600, 1_200, 30 * day]) await client.kv.put(`ttl/${ttl}`, '', { ttl });
  const counts: number[] = [];
  for (const seconds of [500, 100, 600, 29 * day, day]) {
    await server.advanceClock(seconds * 1_000);
    counts.push(await client.kv.count(prefix('ttl/')));
  }
  expect(counts).toEqual([3, 2, 1, 1, 0]);
  for (const ms of [-1, NaN, Infinity])
    await expect(server.advanceClock(ms)).rejects.toThrow(`got ${ms}`);
});

test('advanceClock() expires more leases than fit in one batch', async () => {
  await Promise.all(
    Array.from({ length: 2_500 }, (_, i) =>
      client.kv.put(`many/${i}`, '', { ttl: 600, timeoutMs: 50_000 }),
    ),
  );
  await server.advanceClock(600_000);
  expect(await client.kv.count(prefix('many/'))).toBe(0);
});

test('advanceClock() makes a lock holder lose its lock', async () => {
  const lock = await client.acquire('job', { ttl: 600 });
  await server.advanceClock(600_000);
  expect((await client.kv.txn({ if: [lock.held] })).succeeded).toBe(false);
  await until(() => lock.signal.aborted);
});

test.each(['http', 'ws'])(
  'after dropConnections(), a watch resumes and a write succeeds: %s',
  async (scheme) => {
    const dropped = new Client(server.endpoint.replace('http', scheme));
    const onStale = jest.fn();
    const watch = dropped.watch('dropped', { onStale });
    await watch.started;
    for (let round = 1; round <= 3; round++) {
      await server.dropConnections();
      const { revision } = await dropped.kv.put('dropped', '');
      expect((await watch.batches().next()).value).toMatchObject({ revision });
      expect(onStale).toHaveBeenCalledTimes(round);
    }
    dropped.close();
  },
);

test('compact() discards the history, and can be repeated', async () => {
  await client.kv.put('a', '1');
  const { revision } = await client.kv.put('a', '2');
  expect([await server.compact(), await server.compact()]).toEqual([revision, revision]);
  await expect(client.kv.get('a', { revision: revision - 1 })).rejects.toMatchObject({
    code: 'compacted',
  });
  expect((await client.kv.get('a'))?.text()).toBe('2');
});

test('serves large values, snapshots and HTTP', async () => {
  const value = new Uint8Array(1_400_000).fill(1);
  for (let i = 0; i < 8; i++) await client.kv.put('large', value);
  let bytes = 0;
  for await (const chunk of client.maintenance.snapshot()) bytes += chunk.length;
  expect(bytes).toBeGreaterThan(value.length);
  expect(await (await fetch(`${server.endpoint}/health`)).json()).toMatchObject({ health: 'true' });
});

test('supports authentication, which its controls bypass', async () => {
  await client.auth.addUser('root', 'secret');
  await client.auth.grantRole('root', 'root');
  await client.auth.enable();
  const [root, wrong] = ['secret', 'wrong'].map(
    (password) => new Client({ endpoints: server.endpoint, user: { name: 'root', password } }),
  ) as [Client, Client];
  await expect(wrong.kv.get('a')).rejects.toMatchObject({ code: 'unauthenticated' });
  const { revision } = await root.kv.put('secured', '', { ttl: 600 });
  await server.advanceClock(600_000);
  await server.compact();
  expect(await root.kv.get('secured')).toBeNull();
  await expect(root.kv.get('secured', { revision })).rejects.toMatchObject({ code: 'compacted' });
  await root.auth.disable();
  for (const one of [root, wrong]) one.close();
});

test('serves the plain HTTP API, whose TTLs follow advanceClock()', async () => {
  const url = `${server.endpoint}/api/keys/plain`;
  expect((await fetch(`${url}?ttl=600`, { method: 'PUT', body: 'raw' })).status).toBe(204);
  expect(await (await fetch(url)).text()).toBe('raw');
  await server.advanceClock(600_000);
  expect((await fetch(url)).status).toBe(404);
});
