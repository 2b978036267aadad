/**
 * The SDK must behave the same over gRPC on every kind of server and path. ALL=1 runs every combination, and
 * CONCLAVE_ETCD selects the release of etcd.
 */
import { Client, type ClientOptions, prefix, put, when } from '@conclave/sdk';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { type Path, methodRules, poorLink } from '../testing/poor-path.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess } from '../testing/process.js';
import { PEER_ETCD_NAME, SDK_SERVERS, distantGateway } from '../testing/sdk-servers.js';

const POOR_LINK = { roundTripMs: 60, uplinkBitsPerSecond: 20_000_000 };

const SERVERS = { ...SDK_SERVERS, 'a gateway with a poor link': () => distantGateway(POOR_LINK) };

const PATHS: Readonly<Record<string, (address: string) => Promise<Path>>> = {
  directly: async (address) => ({ address, close: async () => {} }),
  'over a poor link': (address) => poorLink(address, POOR_LINK),
  'behind method rules': methodRules,
};

const SAMPLE: [string, string][] = [
  ['member', 'directly'],
  [PEER_ETCD_NAME, 'behind method rules'],
];

const OTHERS = Object.keys(SERVERS)
  .flatMap((server) => Object.keys(PATHS).map((path): [string, string] => [server, path]))
  .filter((row) => !SAMPLE.some((sampled) => sampled.join() === row.join()));

sampledEach(
  describe,
  SAMPLE,
  OTHERS,
)('%s, %s', (serverName, pathName) => {
  let server: Path;
  let path: Path;
  let client: Client;
  const clients: Client[] = [];
  const another = (options: ClientOptions = {}): Client => {
    const one = new Client({ endpoints: path.address, ...options });
    clients.push(one);
    return one;
  };

  beforeAll(async () => {
    server = await SERVERS[serverName as keyof typeof SERVERS]();
    path = await PATHS[pathName]!(server.address);
    client = another();
  }, 180_000);

  afterAll(async () => {
    for (const one of clients) one.close();
    await path.close();
    await server.close();
  });

  test('keys, transactions and pages', async () => {
    const { revision } = await client.kv.put('k/a', '1');
    expect(await client.kv.get('k/a')).toMatchObject({ key: 'k/a', revision, version: 1 });
    const swap = await client.kv.txn({ if: [when('k/a').value.is('1')], do: [put('k/a', '2')] });
    expect(swap).toMatchObject({ succeeded: true, results: [{ revision: revision + 1 }] });
    for (let i = 0; i < 5; i++) await client.kv.put(`k/${i}`, `${i}`);
    const keys: string[] = [];
    for await (const { key } of client.kv.stream(prefix('k/'), { limit: 2 })) keys.push(key);
    expect(keys).toEqual(['k/0', 'k/1', 'k/2', 'k/3', 'k/4', 'k/a']);
    expect((await client.kv.delete(prefix('k/'))).deleted).toBe(6);
    await expect(client.kv.put('', '')).rejects.toMatchObject({
      code: 'invalid-argument',
      message: 'etcdserver: key is not provided',
    });
  });

  test('watches through etcd grpc-proxy receive their own events', async () => {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const flags = ['--endpoints', path.address, '--listen-addr', address];
    const proxy = new TestProcess('etcd', ['grpc-proxy', 'start', ...flags]);
    const proxied = new Client({ endpoints: address, timeoutMs: 30_000 });
    try {
      const keys = Array.from({ length: 20 }, (_, i) => `proxied/${i}`);
      const watches = keys.map((key) => proxied.watch(key));
      await Promise.all(watches.map(({ started }) => started));
      watches.shift()?.close();
      for (const key of keys) await client.kv.put(key, '');
      const batches = await Promise.all(watches.map((watch) => watch.batches().next()));
      expect(batches.map(({ value }) => value?.events[0]?.entry.key)).toEqual(keys.slice(1));
    } finally {
      proxied.close();
      await proxy.stop('SIGKILL');
    }
  });

  test('a revision larger than one message arrives complete, even for a slow consumer', async () => {
    const value = new Uint8Array(100_000).fill(7);
    const { revision } = await client.kv.put('w/0', value);
    for (let i = 1; i <= 60; i++) await client.kv.put(`w/${i % 10}`, value);
    const keys = Array.from({ length: 12 }, (_, i) => `w/${String(i).padStart(2, '0')}`);
    // Previous values double the size of the events, so the response is fragmented.
    await client.kv.txn({ do: keys.map((key) => put(key, value)) });
    await client.kv.txn({ do: keys.map((key) => put(key, value)) });
    const slow = client.watch(prefix('w/'), { revision, previous: true, bufferBytes: 300_000 });
    let at = revision;
    const sizes: number[] = [];
    for await (const batch of slow.batches()) {
      expect(batch.revision).toBe(at++);
      sizes.push(batch.events.length);
      if (sizes.length === 63) break;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(sizes.slice(-3)).toEqual([1, 12, 12]);
  });

  test('a thousand watches share a stream, and each receives its own events', async () => {
    const watches = Array.from({ length: 1_000 }, (_, i) => client.watch(`many/${i}`));
    await Promise.all(watches.map((watch) => watch.started));
    const reported = watches.map((watch) => watch.batches().next());
    for (let i = 0; i < 1_000; i += 100) {
      const all = Array.from({ length: 100 }, (_, k) => put(`many/${i + k}`, `${i + k}`));
      await client.kv.txn({ do: all });
    }
    const texts = (await Promise.all(reported)).map(({ value }) => value?.events[0]?.entry.text());
    expect(texts).toEqual(watches.map((_, i) => `${i}`));
    for (const watch of watches) watch.close();
  });

  test('a lease outlives its TTL while it is kept alive, and its keys are deleted with it', async () => {
    const watch = client.watch('lease/a', { only: 'delete' });
    await watch.started;
    const lease = await client.lease({ ttl: 5 });
    await client.kv.put('lease/a', '', { lease });
    const own = another();
    const short = await own.lease({ ttl: 5 });
    await own.kv.put('lease/b', '', { lease: short });
    const gone = client.watch('lease/b', { only: 'delete' });
    await gone.started;
    own.close();
    await gone.batches().next();
    expect(lease.signal.aborted).toBe(false);
    expect(await client.kv.get('lease/a')).not.toBeNull();
    await lease.revoke();
    expect((await watch.batches().next()).value?.events).toHaveLength(1);
  });

  test('members and status are returned, and a snapshot is read completely', async () => {
    const [member] = await client.cluster.members();
    const status = await client.maintenance.status();
    expect(status).toMatchObject({ leader: member?.id, memberId: member?.id, errors: [] });
    expect(await client.maintenance.alarms()).toEqual([]);
    let bytes = 0;
    for await (const chunk of client.maintenance.snapshot()) bytes += chunk.length;
    expect(bytes).toBeGreaterThan(100_000);
    expect((await client.maintenance.hash()).revision).toBe(status.revision);
  });

  test('the client logs in automatically, renews an invalid token, and is limited to its permissions', async () => {
    const { auth } = client;
    for (const [name, password] of [
      ['root', 'r'],
      ['ann', 'a'],
    ] as const) {
      await auth.addUser(name, password);
      await auth.addRole(name);
      await auth.grantRole(name, name);
    }
    await auth.grantPermission('ann', 'readwrite', prefix('ann/'));
    expect(await auth.permissionsOf('ann')).toEqual([
      { access: 'readwrite', range: prefix('ann/') },
    ]);
    await auth.enable();
    const root = another({ user: { name: 'root', password: 'r' } });
    const ann = another({ user: { name: 'ann', password: 'a' } });
    try {
      await Promise.all([ann.kv.put('ann/1', ''), ann.kv.put('ann/2', ''), ann.kv.get('ann/3')]);
      const first = ann.watch(prefix('ann/'));
      await first.started;
      // This invalidates all tokens.
      await root.auth.disable();
      await client.auth.enable();
      const { revision } = await ann.kv.put('ann/1', 'again');
      const second = ann.watch(prefix('ann/'), { revision });
      expect((await second.batches().next()).value?.revision).toBe(revision);
      const refused = { code: 'permission-denied', message: 'etcdserver: permission denied' };
      await expect(ann.kv.get('bob/1')).rejects.toMatchObject(refused);
      await expect(ann.watch('bob/1').batches().next()).rejects.toMatchObject(refused);
      const outsider = another({ user: { name: 'ann', password: 'wrong' } });
      await expect(outsider.kv.get('ann/1')).rejects.toMatchObject({ code: 'unauthenticated' });
      await expect(outsider.watch('ann/1').batches().next()).rejects.toMatchObject({
        code: 'unauthenticated',
      });
    } finally {
      await root.auth.disable();
    }
  });
});
