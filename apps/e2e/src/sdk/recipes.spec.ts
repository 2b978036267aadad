/**
 * Tests the SDK's locks, elections and registrations together with etcdctl, on a member and on
 * etcd. Also tests fencing while members are killed and lock holders are paused beyond their lease.
 */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Random } from '@conclave/base';
import { Client, prefix } from '@conclave/sdk';
import { testSeed } from '@conclave/testkit';
import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { startApp, TestProcess, until } from '../testing/process.js';
import { ReferenceEtcd } from '../testing/etcd/reference-etcd.js';

const startCluster = async (gateways: number) => {
  const cluster = await TestCluster.start({ members: 1, gateways });
  return { endpoint: cluster.endpoints, stop: () => cluster.stop() };
};
const servers = {
  'a member': () => startCluster(0),
  'a gateway': () => startCluster(1),
  "Debian's etcd": async () => {
    const etcd = await ReferenceEtcd.start();
    return { endpoint: etcd.endpoint, stop: () => etcd.stop() };
  },
};

describe.each(Object.keys(servers))('on %s', (name) => {
  let server: { endpoint: string; stop: () => Promise<void> };
  let client: Client;

  beforeAll(async () => {
    server = await servers[name as keyof typeof servers]();
    client = new Client(server.endpoint);
  });
  afterAll(async () => {
    client?.close();
    await server?.stop();
  });

  /** The started tool holds its lock or leadership until it is stopped. */
  const start = (tool: string, ...args: readonly string[]): TestProcess => {
    const env = { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: server.endpoint };
    return tool === 'etcdctl' ? new TestProcess(tool, args, env) : startApp('cli', args, env);
  };
  const holder = (...args: readonly string[]): TestProcess => start('etcdctl', ...args);

  test.each(['etcdctl', 'conclavectl'])(
    '%s lock and the SDK lock exclude each other',
    async (tool) => {
      const lock = await client.acquire('jobs/nightly');
      const theirs = start(tool, 'lock', 'jobs/nightly');
      await until('it queues up', async () => (await client.kv.count(prefix('jobs/'))) === 2);
      expect(theirs.output).toBe('');
      await lock.release();
      await until('it has the lock', () => theirs.output.includes('jobs/nightly/'));
      await expect(client.acquire('jobs/nightly', { wait: false })).rejects.toMatchObject({
        code: 'taken',
      });
      const next = client.acquire('jobs/nightly');
      await until('we queue up', async () => (await client.kv.count(prefix('jobs/'))) === 2);
      await theirs.stop('SIGINT');
      const again = await next;
      expect(again.token).toBeGreaterThan(lock.token);
      await again.release();
    },
  );

  test('etcdctl elect and the SDK agree on the leader', async () => {
    const election = client.election('office');
    const theirs = holder('elect', 'office', 'alice');
    await until('alice leads', async () => (await election.leader())?.text() === 'alice');
    const campaign = election.campaign('bob');
    const observer = holder('elect', '--listen', 'office');
    await until('it sees alice', () => observer.output.includes('alice'));
    await until('bob runs', async () => (await client.kv.count(prefix('office/'))) === 2);
    await theirs.stop('SIGINT');
    const bob = await campaign;
    await until('it sees bob', () => observer.output.includes('bob'));
    await bob.proclaim('bob, at home');
    await until('it sees the proclaimed value', () => observer.output.includes('bob, at home'));
    await observer.stop('SIGINT');
    await bob.resign();
  });

  test('a semaphore, a registration, a transaction and a followed key work', async () => {
    const places = await Promise.all([1, 2].map(() => client.acquire('s', { holders: 2 })));
    const third = client.acquire('s', { holders: 2 });
    await until('a third one waits', async () => (await client.kv.count(prefix('s/'))) === 3);
    await places[1]?.release();
    await (await third).release();
    await places[0]?.release();

    const registration = await client.register('service/api/1', 'here', { ttl: 2 });
    const { lease = 0n } = (await client.kv.get('service/api/1')) ?? {};
    const states = client.follow(prefix('service/'));
    expect((await states.next()).value?.size).toBe(1);
    await client.leases.revoke(lease);
    const back = async () => (await client.kv.get('service/api/1'))?.lease ?? lease;
    await until('it is back', async () => (await back()) !== lease);
    await registration.unregister();
    let size = 1;
    while (size > 0) size = (await states.next()).value?.size ?? 0;
    await states.return();

    const add = (key: string) =>
      client.transact(async (tx) => {
        const [own, sum] = await Promise.all([tx.get(key), tx.get('sum')]);
        tx.put(key, String(Number(own?.text() ?? 0) + 1));
        tx.put('sum', String(Number(sum?.text() ?? 0) + 1));
      });
    await Promise.all(['a', 'b', 'a', 'b', 'a'].map(add));
    expect((await client.kv.get('sum'))?.text()).toBe('5');
    expect((await client.kv.get('a'))?.text()).toBe('3');
  });
});

/** An external counter that rejects any fencing token below the highest one that it has seen. */
class FencedNumber {
  value = 0;
  #highest = 0;
  readonly #server: Server;

  constructor() {
    this.#server = createServer((request, response) => {
      const token = Number(request.headers['token']);
      let body = '';
      request.on('data', (chunk) => (body += String(chunk)));
      request.on('end', () => {
        if (token < this.#highest) return response.writeHead(409).end();
        this.#highest = token;
        if (request.method === 'PUT') this.value = Number(body);
        return response.end(String(this.value));
      });
    });
  }

  async start(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

/** Pauses a worker as soon as it reports that it holds the lock. */
function pauseWhileHolding(worker: TestProcess): Promise<void> {
  return new Promise((resolve) => {
    const listen = (chunk: Buffer): void => {
      if (!/^token \d+$/m.test(chunk.toString())) return;
      worker.kill('SIGSTOP');
      worker.child.stdout?.off('data', listen);
      resolve();
    };
    worker.child.stdout?.on('data', listen);
  });
}

test('fencing tokens prevent concurrent writes while members are killed and holders are paused', async () => {
  const seed = testSeed(process.env);
  console.log(`seed ${seed}; repeat with SEED=${seed}`);
  const random = new Random(seed);
  const cluster = await TestCluster.start({ members: 3, failover: true });
  const outside = new FencedNumber();
  const resource = await outside.start();
  const worker = join(REPO_ROOT, 'apps/e2e/src/testing/lock-worker.mjs');
  const workers = [1, 2, 3].map(
    () => new TestProcess(process.execPath, [worker, cluster.endpoints, resource]),
  );
  const said = (word: string): number[] =>
    workers.flatMap(({ output }) =>
      [...output.matchAll(new RegExp(`^${word} (\\d+)$`, 'gm'))].map(([, n]) => Number(n)),
    );
  const progress = async (): Promise<void> => {
    const before = said('stored').length;
    await until('locks go on', () => said('stored').length > before + 10);
  };
  try {
    await progress();
    for (let round = 0; round < Number(process.env['ROUNDS'] ?? 4); round++) {
      const member = random.pick(cluster.members);
      await member.process.stop('SIGKILL');
      const sleeper = random.pick(workers);
      await pauseWhileHolding(sleeper);
      cluster.startMember(member);
      // Resume the worker after the others have taken over the lock.
      await progress();
      sleeper.kill('SIGCONT');
      await cluster.ready();
      await progress();
    }
    const client = new Client(cluster.endpoints);
    for (const each of workers) await each.stop('SIGKILL');
    const count = Number((await client.kv.get('count'))?.text());
    client.close();
    const stored = said('stored');
    const times = (word: RegExp): number =>
      workers.flatMap(({ output }) => output.match(word) ?? []).length;
    const unsure = times(/^unsure/gm);
    console.log(`${stored.length} counts, ${unsure} unsure, ${times(/^late|^refused/gm)} late`);
    expect(times(/^late|^refused/gm)).toBeGreaterThan(0);
    // Each count was written once, so no holder overwrote another's update.
    expect(new Set(stored).size).toBe(stored.length);
    // Each worker may have been killed before it printed its last increment.
    expect(count - stored.length).toBeLessThanOrEqual(unsure + workers.length);
    expect(count).toBeGreaterThanOrEqual(stored.length);
    const counted = said('outside');
    expect(new Set(counted).size).toBe(counted.length);
    expect(outside.value).toBeGreaterThanOrEqual(counted.length);
    expect(outside.value - counted.length).toBeLessThanOrEqual(workers.length);
    expect(new Set(said('token')).size).toBe(said('token').length);
  } finally {
    for (const each of workers) await each.stop('SIGKILL');
    outside.stop();
    await cluster.stop();
  }
});
