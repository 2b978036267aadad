/** Runs each program in `examples/` as its header comment describes, against the test server. */
import { join } from 'node:path';
import { Client, prefix } from '@conclave/sdk';
import type { TestServer } from '@conclave/test-server';
import { startTestServer } from '@conclave/test-server/from-source';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { httpGet, TestProcess, until } from '../testing/process.js';

let server: TestServer;
let client: Client;
let started: TestProcess[] = [];

beforeAll(async () => {
  server = await startTestServer();
  client = new Client(server.endpoint);
});
afterEach(async () => {
  await Promise.all(started.map((one) => one.stop('SIGKILL')));
  started = [];
  await client.kv.delete(prefix(''));
});
afterAll(async () => {
  client?.close();
  await server?.close();
});

function start(name: string, args: readonly string[] = [], port = 0): TestProcess {
  const file = join(REPO_ROOT, 'examples', `${name}.js`);
  const env = { ENDPOINTS: server.endpoint, PORT: String(port) };
  const one = new TestProcess(process.execPath, [file, ...args], env);
  started.push(one);
  return one;
}

/** Generous, because a program can be slow to start on a busy machine. */
const TIMEOUT_MS = 30_000;

async function prints(one: TestProcess, text: string): Promise<void> {
  const isPrinted = (): boolean => one.output.includes(text);
  await until(`"${text}"`, () => isPrinted() || one.exit !== null, TIMEOUT_MS);
  if (!isPrinted()) throw new Error(`exited without printing "${text}": ${one.output}`);
}

async function succeeds(...all: readonly TestProcess[]): Promise<void> {
  for (const one of all) {
    expect({ ...(await one.ended), output: one.output }).toMatchObject({ code: 0 });
  }
}

test('service-registry: every instance sees the others, and stopped ones are removed', async () => {
  const [one, two, three] = ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80'].map((address) =>
    start('service-registry', [address]),
  ) as [TestProcess, TestProcess, TestProcess];
  for (const each of [one, two, three]) await prints(each, '3 registered: ');
  await two.stop('SIGTERM');
  await succeeds(two);
  await prints(one, '2 registered: ');
  await three.stop('SIGKILL');
  await prints(one, '1 registered: 10.0.0.1:80\n');
});

test('leader-election: another instance takes over when the leader crashes', async () => {
  const alice = start('leader-election', ['alice']);
  await prints(alice, 'alice is working');
  const bob = start('leader-election', ['bob']);
  await until('bob runs', async () => (await client.kv.count(prefix('office/'))) === 2);
  expect(bob.output).toBe('');
  await alice.stop('SIGKILL');
  await prints(bob, 'bob is working');
});

test('lock-with-fencing: the storage rejects a writer that was suspended', async () => {
  const [port] = await freePorts(1);
  const storage = start('lock-with-fencing', ['storage'], port);
  await prints(storage, 'ready');
  const first = start('lock-with-fencing', ['write', 'first'], port);
  await prints(storage, 'first, token');
  start('lock-with-fencing', ['write', 'second'], port);
  first.kill('SIGSTOP');
  await prints(storage, 'second, token');
  first.kill('SIGCONT');
  await prints(first, 'first was rejected');
  expect(storage.output).toMatch(/^first, token \d+: 409$/m);
  expect(storage.output).not.toMatch(/^second, token \d+: 409$/m);
  await succeeds(first);
});

test('sequencer: a request from a former holder is rejected', async () => {
  const [port] = await freePorts(1);
  await prints(start('sequencer', ['server'], port), 'ready');
  const alice = start('sequencer', ['client', 'alice'], port);
  await succeeds(alice);
  expect(alice.output).toBe('alice: written\nalice: rejected: you do not hold the lock\n');
});

test('config-reload: an invalid value is logged, and a new one is applied after a reconnect', async () => {
  const one = start('config-reload');
  await client.kv.put('app/config', '{"greeting":"hello","everyMs":20}');
  await prints(one, 'hello\nhello\n');
  await client.kv.put('app/config', '{"greeting":7}');
  await prints(one, 'greeting must be a string; ignoring this value');
  await server.dropConnections();
  await server.compact();
  await prints(one, 'the configuration may be out of date');
  await client.kv.put('app/config', '{"greeting":"good day","everyMs":20}');
  await prints(one, 'good day\ngood day\n');
});

test('semaphore: two at a time', async () => {
  const all = ['1', '2', '3', '4', '5'].map((name) => start('semaphore', [name]));
  const count = (word: string): number => all.filter(({ output }) => output.includes(word)).length;
  let most = 0;
  const isOver = (): boolean => {
    most = Math.max(most, count('started') - count('finished'));
    return count('finished') === 5;
  };
  await until('all are done', isOver, TIMEOUT_MS);
  expect(most).toBeLessThanOrEqual(2);
  await succeeds(...all);
});

test('barrier: no process starts until all have arrived', async () => {
  const all = ['a', 'b'].map((name) => start('barrier', ['monday', '3', name]));
  for (const one of all) await prints(one, 'is waiting');
  expect(all.some(({ output }) => output.includes('started'))).toBe(false);
  all.push(start('barrier', ['monday', '3', 'c']));
  for (const one of all) await prints(one, 'started');
  await succeeds(...all);
});

test('queue: every job completes, including those of a crashed worker', async () => {
  const jobs = ['one', 'two', 'three', 'four', 'five'];
  await succeeds(start('queue', ['add', ...jobs]));
  const bob = start('queue', ['work', 'bob']);
  await prints(bob, 'bob started: ');
  await bob.stop('SIGKILL');
  await server.advanceClock(60_000);
  // If the signal was late, bob has finished all other jobs.
  await succeeds(start('queue', ['add', 'six']));
  // A job stays in the queue until it is finished, so alice also runs the one that bob started.
  const alice = start('queue', ['work', 'alice']);
  await until(
    'none is left',
    async () => (await client.kv.count(prefix('queue/'))) === 0,
    TIMEOUT_MS,
  );
  await prints(alice, 'alice finished: ');
});

test('rate-limit: five per second across all instances', async () => {
  const copies = [start('rate-limit', ['anna']), start('rate-limit', ['anna'])];
  await succeeds(...copies);
  const seconds = new Map<string, number>();
  for (const { output } of copies) {
    for (const [, second = ''] of output.matchAll(/^second (\d+), request \d+: allowed$/gm)) {
      seconds.set(second, (seconds.get(second) ?? 0) + 1);
    }
  }
  expect(Math.max(...seconds.values())).toBeLessThanOrEqual(5);
  expect(copies.some(({ output }) => output.includes('rate limited'))).toBe(true);
});

test('presence-and-routes: requests go to live cells', async () => {
  const [port = 0] = await freePorts(1);
  const router = start('presence-and-routes', ['router'], port);
  await prints(router, 'ready');
  const url = `http://127.0.0.1:${port}/hello`;
  expect((await httpGet(url)).status).toBe(404);
  const cells = ['cell-1', 'cell-2'].map((cell) =>
    start('presence-and-routes', ['cell', cell, 'hello']),
  );
  await prints(router, 'instances of hello: 2');
  const bodies = [(await httpGet(url)).body, (await httpGet(url)).body];
  expect(bodies.sort()).toEqual(['hello on cell-1\n', 'hello on cell-2\n']);
  await cells[0]?.stop('SIGKILL');
  await until('it is gone', async () => (await client.kv.count(prefix('routes/'))) === 1);
  await until('only the other cell gets requests', async () => {
    const asked = [await httpGet(url), await httpGet(url)];
    return asked.every(({ body }) => body === 'hello on cell-2\n');
  });
});

test('reboot-lock: one machine at a time, until the limit is raised', async () => {
  const run = async (...args: readonly string[]): Promise<string> => {
    const one = start('reboot-lock', args);
    await succeeds(one);
    return one.output;
  };
  expect(await run('lock', 'm1')).toBe('m1 may reboot\n');
  const m2 = start('reboot-lock', ['lock', 'm2']);
  expect(await run('status')).toBe('0 of 1 slots free; rebooting: m1\n');
  expect(await run('lock', 'm1')).toBe('m1 may reboot\n');
  expect(m2.output).toBe('');
  await run('unlock', 'm1');
  await succeeds(m2);
  await run('set-max', '2');
  expect(await run('lock', 'm3')).toBe('m3 may reboot\n');
  expect(await run('status')).toBe('0 of 2 slots free; rebooting: m2, m3\n');
});
