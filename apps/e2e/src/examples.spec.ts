/** The programs of `examples/`, as somebody runs them who follows their heads: each does what it says. */
import { join } from 'node:path';
import { Client, prefix } from '@conclave/sdk';
import { TestCluster } from './testing/cluster.js';
import { freePorts } from './testing/ports.js';
import { httpGet, TestProcess, until } from './testing/process.js';

jest.setTimeout(90_000);

let cluster: TestCluster;
let client: Client;
let started: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
  client = new Client(cluster.endpoints);
});
afterEach(async () => {
  await Promise.all(started.map((one) => one.stop('SIGKILL')));
  started = [];
  await client.kv.delete(prefix(''));
});
afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

function start(name: string, args: readonly string[] = [], port = 0): TestProcess {
  const file = join(__dirname, '../../../examples', `${name}.js`);
  const env = { ENDPOINTS: cluster.endpoints, PORT: String(port) };
  const one = new TestProcess(process.execPath, [file, ...args], env);
  started.push(one);
  return one;
}

/** For a busy machine, where a program may take its time to begin. */
const PATIENCE_MS = 30_000;

async function says(one: TestProcess, text: string): Promise<void> {
  const isSaid = (): boolean => one.output.includes(text);
  await until(`"${text}"`, () => isSaid() || one.exit !== null, PATIENCE_MS);
  if (!isSaid()) throw new Error(`it ended without "${text}": ${one.output}`);
}

async function ends(...all: readonly TestProcess[]): Promise<void> {
  for (const one of all) {
    expect({ ...(await one.ended), output: one.output }).toMatchObject({ code: 0 });
  }
}

test('service-registry: all know all, and who ends or dies is gone', async () => {
  const [one, two, three] = ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80'].map((address) =>
    start('service-registry', [address]),
  ) as [TestProcess, TestProcess, TestProcess];
  for (const each of [one, two, three]) await says(each, '3 there: ');
  await two.stop('SIGTERM');
  await ends(two);
  await says(one, '2 there: ');
  await three.stop('SIGKILL');
  await says(one, '1 there: 10.0.0.1:80\n');
});

test('leader-election: another one goes on when the leader dies', async () => {
  const alice = start('leader-election', ['alice']);
  await says(alice, 'alice works');
  const bob = start('leader-election', ['bob']);
  await until('bob runs', async () => (await client.kv.count(prefix('office/'))) === 2);
  expect(bob.output).toBe('');
  await alice.stop('SIGKILL');
  await says(bob, 'bob works');
});

test('lock-with-fencing: a writer that was asleep is refused by the storage', async () => {
  const [port] = await freePorts(1);
  const storage = start('lock-with-fencing', ['storage'], port);
  await says(storage, 'ready');
  const first = start('lock-with-fencing', ['write', 'first'], port);
  await says(storage, 'first, token');
  start('lock-with-fencing', ['write', 'second'], port);
  first.kill('SIGSTOP');
  await says(storage, 'second, token');
  first.kill('SIGCONT');
  await says(first, 'first was too late');
  expect(storage.output).toMatch(/^first, token \d+: 409$/m);
  expect(storage.output).not.toMatch(/^second, token \d+: 409$/m);
  await ends(first);
});

test('sequencer: a request of who no longer has the lock is refused', async () => {
  const [port] = await freePorts(1);
  const server = start('sequencer', ['server'], port);
  await says(server, 'ready');
  const alice = start('sequencer', ['client', 'alice'], port);
  await ends(alice);
  expect(alice.output).toBe('alice: written\nalice: refused: you do not hold the lock\n');
});

test('config-reload: a new value is applied, one that does not fit is told', async () => {
  const one = start('config-reload');
  await client.kv.put('app/config', '{"greeting":"hello","everyMs":20}');
  await says(one, 'hello\nhello\n');
  await client.kv.put('app/config', '{"greeting":7}');
  await says(one, 'greeting is no text; ignoring this value');
  await client.kv.put('app/config', '{"greeting":"good day","everyMs":20}');
  await says(one, 'good day\ngood day\n');
});

test('semaphore: two at a time', async () => {
  const all = ['1', '2', '3', '4', '5'].map((name) => start('semaphore', [name]));
  const count = (word: string): number => all.filter(({ output }) => output.includes(word)).length;
  let most = 0;
  const isOver = (): boolean => {
    most = Math.max(most, count('begins') - count('is done'));
    return count('is done') === 5;
  };
  await until('all are done', isOver, PATIENCE_MS);
  expect(most).toBeLessThanOrEqual(2);
  await ends(...all);
});

test('barrier: nobody runs before all are there', async () => {
  const all = ['a', 'b'].map((name) => start('barrier', ['monday', '3', name]));
  for (const one of all) await says(one, 'is there');
  expect(all.some(({ output }) => output.includes('runs'))).toBe(false);
  all.push(start('barrier', ['monday', '3', 'c']));
  for (const one of all) await says(one, 'runs');
  await ends(...all);
});

test('queue: each job is done, also those of a worker that dies', async () => {
  const jobs = ['one', 'two', 'three', 'four', 'five'];
  await ends(start('queue', ['add', ...jobs]));
  const bob = start('queue', ['work', 'bob']);
  await says(bob, 'bob begins: ');
  await bob.stop('SIGKILL');
  // A job leaves the queue when it is done, so what he had begun is done by her.
  const alice = start('queue', ['work', 'alice']);
  await until(
    'none is left',
    async () => (await client.kv.count(prefix('queue/'))) === 0,
    PATIENCE_MS,
  );
  await says(alice, 'alice is done: ');
});

test('rate-limit: five a second, over all copies', async () => {
  const copies = [start('rate-limit', ['anna']), start('rate-limit', ['anna'])];
  await ends(...copies);
  const seconds = new Map<string, number>();
  for (const { output } of copies) {
    for (const [, second = ''] of output.matchAll(/^second (\d+), request \d+: allowed$/gm)) {
      seconds.set(second, (seconds.get(second) ?? 0) + 1);
    }
  }
  expect(Math.max(...seconds.values())).toBeLessThanOrEqual(5);
  expect(copies.some(({ output }) => output.includes('too many'))).toBe(true);
});

test('presence-and-routes: requests go to the cells that are there', async () => {
  const [port = 0] = await freePorts(1);
  const router = start('presence-and-routes', ['router'], port);
  await says(router, 'ready');
  const url = `http://127.0.0.1:${port}/hello`;
  expect((await httpGet(url)).status).toBe(404);
  const cells = ['cell-1', 'cell-2'].map((cell) =>
    start('presence-and-routes', ['cell', cell, 'hello']),
  );
  await says(router, 'hello: 2 of them');
  const bodies = [(await httpGet(url)).body, (await httpGet(url)).body];
  expect(bodies.sort()).toEqual(['hello on cell-1\n', 'hello on cell-2\n']);
  await cells[0]?.stop('SIGKILL');
  await until('it is gone', async () => (await client.kv.count(prefix('routes/'))) === 1);
  await until('only the other one is asked', async () => {
    const asked = [await httpGet(url), await httpGet(url)];
    return asked.every(({ body }) => body === 'hello on cell-2\n');
  });
});

test('reboot-lock: one machine at a time, until somebody allows more', async () => {
  const said = async (...args: readonly string[]): Promise<string> => {
    const one = start('reboot-lock', args);
    await ends(one);
    return one.output;
  };
  expect(await said('lock', 'm1')).toBe('m1 may reboot\n');
  const m2 = start('reboot-lock', ['lock', 'm2']);
  expect(await said('status')).toBe('0 of 1 free; down: m1\n');
  expect(await said('lock', 'm1')).toBe('m1 may reboot\n');
  expect(m2.output).toBe('');
  await said('unlock', 'm1');
  await ends(m2);
  await said('set-max', '2');
  expect(await said('lock', 'm3')).toBe('m3 may reboot\n');
  expect(await said('status')).toBe('0 of 2 free; down: m2, m3\n');
});
