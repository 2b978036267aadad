/** `conclavectl register`. The test of the Traefik example covers a failing HTTP status. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, type Server, createServer } from 'node:net';
import { Client } from '@conclave/sdk';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, bundle, startApp, until } from '../testing/process.js';

let cluster: TestCluster;
let client: Client;
const running: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--bcrypt-cost=4'] });
  client = new Client(cluster.endpoints);
});
afterAll(async () => {
  client?.close();
  await Promise.all(running.map((one) => one.stop('SIGTERM')));
  await cluster?.stop();
});

/** The TTL is too long for a key to expire during a test. */
function register(args: readonly string[], endpoints = cluster.endpoints): TestProcess {
  const flags = ['--endpoints', endpoints, '--ttl=1h', '--interval=50ms'];
  const one = startApp('cli', ['register', ...flags, ...args]);
  running.push(one);
  return one;
}

const node = (script: string): string[] => ['--', process.execPath, '-e', script];
const IDLE = 'setInterval(() => {}, 1000)';
const has = (key: string, value: string | undefined): Promise<void> =>
  until(`${key} is ${value}`, async () => (await client.kv.get(key))?.text() === value);
const prints = (one: TestProcess, text: string): Promise<void> =>
  until(`"${text}"`, () => one.output.includes(text));

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('follows a TCP check, restores a deleted key, and deletes it on a signal', async () => {
  const [port = 0] = await freePorts(1);
  const one = register(['tcp', 'up', `--tcp=127.0.0.1:${port}`]);
  await prints(one, 'tcp: not registered: the health check failed: connect ECONNREFUSED');
  expect(await client.kv.get('tcp')).toBeNull();
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  await has('tcp', 'up');
  await once(server.close(), 'close');
  await has('tcp', undefined);
  server.listen(port, '127.0.0.1');
  await has('tcp', 'up');
  await client.kv.delete('tcp');
  await has('tcp', 'up');
  await one.stop('SIGINT');
  server.close();
  expect([one.exit?.code, await client.kv.get('tcp')]).toEqual([0, null]);
});

test('an HTTP check fails if the service does not respond', async () => {
  const [port = 0] = await freePorts(1);
  const server = createServer((socket) => socket.on('error', () => {}).resume());
  server.listen(port, '127.0.0.1');
  const one = register(['slow', 'up', `--http=http://127.0.0.1:${port}`, '--check-timeout=50ms']);
  await prints(one, 'the health check failed: no response within 50 ms');
  await one.stop('SIGTERM');
  server.close();
  expect(one.exit?.code).toBe(0);
});

test("deletes the key when the command exits, and returns the command's exit code", async () => {
  const one = register([
    'job',
    'up',
    ...node(
      `process.on('SIGUSR2', () => process.exit(7)); console.log('pid', process.pid); ${IDLE}`,
    ),
  ]);
  await has('job', 'up');
  await prints(one, 'pid ');
  process.kill(Number(/pid (\d+)/.exec(one.output)?.[1]), 'SIGUSR2');
  expect([(await one.ended).code, await client.kv.get('job')]).toEqual([7, null]);
});

test('deletes the key before it forwards a signal', async () => {
  const get = JSON.stringify([bundle('cli'), 'get', 'web', '--endpoints', cluster.endpoints]);
  const script = `process.on('SIGTERM', () => {
    console.log('found [' + child_process.execFileSync(process.execPath, ${get}) + ']');
    process.exit(0);
  }); console.log('ready'); ${IDLE}`;
  const one = register(['web', 'up', ...node(script)]);
  await has('web', 'up');
  await prints(one, 'ready');
  await one.stop('SIGTERM');
  expect(one.output).toContain('web: unregistered\nfound []');
});

test('an HTTP check fails if the body does not end', async () => {
  const address = await listen(createHttpServer((_, response) => response.write('o')));
  const one = register(['body', 'up', `--http=http://${address}`, '--check-timeout=500ms']);
  await prints(one, 'the health check failed: no response within 500 ms');
  await one.stop('SIGTERM');
  expect(one.output).not.toContain('body: registered');
});

test('deletes the key only after consecutive failures', async () => {
  const statuses = [200, 500, 501, 200, 502, 503, 504];
  const server = createHttpServer((_, response) =>
    response.writeHead(statuses.shift() ?? 504).end(),
  );
  const check = [`--http=http://${await listen(server)}`, '--check-timeout=1m'];
  const one = register(['flaky', 'up', ...check, '--failure-threshold=3']);
  await prints(one, 'HTTP status');
  await one.stop('SIGTERM');
  expect(one.output).toMatch(/^flaky: registered\nflaky: not registered: .* 504\n$/);
});

test('forwards other signals, and keeps the key', async () => {
  const signals = ['SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH', 'SIGABRT'] as const;
  const script = `for (const name of ${JSON.stringify(signals)})
    process.on(name, () => console.log('received', name)); console.log('ready'); ${IDLE}`;
  const one = register(['reload', 'up', ...node(script)]);
  await prints(one, 'ready');
  await has('reload', 'up');
  for (const signal of signals) {
    one.child.kill(signal);
    await prints(one, `received ${signal}`);
  }
  expect(await client.kv.get('reload')).not.toBeNull();
  await one.stop('SIGTERM');
});

linuxOnly(test)('ends the service if a signal ends only its wrapper script', async () => {
  const wrapper = `sh -c 'echo pid $$.; exec sleep 600'; true`;
  const one = register(['wrapped', 'up', '--', 'sh', '-c', wrapper]);
  await prints(one, '.\n');
  const stat = `/proc/${/pid (\d+)/.exec(one.output)?.[1]}/stat`;
  const state = (): string => readFileSync(stat, 'latin1').replace(/\) Z .*/s, 'zombie');
  expect(state()).not.toContain('zombie');
  one.child.kill('SIGHUP');
  await once(one.child, 'exit');
  expect(await Promise.resolve().then(state).catch(String)).toMatch(/zombie|ENOENT|ESRCH/);
});

test('keeps the key deleted while a command drains for longer than the TTL', async () => {
  const address = await listen(createServer((socket) => socket.destroy()));
  const script = `process.on('SIGTERM', () => setTimeout(process.exit, 2500)); console.log('ready'); ${IDLE}`;
  const one = register(['stays', 'up', `--tcp=${address}`, '--ttl=1', ...node(script)]);
  await prints(one, 'ready');
  await prints(one, 'stays: registered');
  one.child.kill('SIGTERM');
  await one.ended;
  expect(one.output.match(/stays: \w+/g)).toEqual(['stays: registered', 'stays: unregistered']);
});

test('forwards SIGTERM while the cluster does not respond', async () => {
  const script = `process.on('SIGTERM', () => { console.log('stopping'); process.exit(0); });
    console.log('ready'); ${IDLE}`;
  const one = register(['frozen', 'up', '--command-timeout=1h', ...node(script)]);
  await prints(one, 'ready');
  await prints(one, 'frozen: registered');
  const member = cluster.members[0]?.process.child;
  member?.kill('SIGSTOP');
  one.child.kill('SIGTERM');
  await prints(one, 'stopping').finally(() => member?.kill('SIGCONT'));
  await one.ended;
  expect(one.output).toContain('stopping\nfrozen: unregistered');
});

test('runs the command while the cluster is unreachable', async () => {
  const [port] = await freePorts(1);
  const script = `process.on('SIGTERM', () => process.exit(3)); ${IDLE}`;
  const one = register(['away', 'up', ...node(script)], `127.0.0.1:${port}`);
  await prints(one, 'away: cannot register: ');
  await one.stop('SIGTERM');
  expect(one.exit?.code).toBe(3);
});

test('needs only write permission, and stops the command without it', async () => {
  await client.auth.addUser('root', 'secret');
  await client.auth.grantRole('root', 'root');
  await client.auth.addUser('web', 'secret');
  await client.auth.addRole('web');
  await client.auth.grantPermission('web', 'write', 'allowed');
  await client.auth.grantRole('web', 'web');
  await client.auth.enable();
  const allowed = register(['allowed', 'up', '--user=web:secret']);
  const denied = register(['denied', 'up', '--user=web:secret', ...node(IDLE)]);
  expect((await denied.ended).code).toBe(1);
  expect(denied.output).toContain('permission denied');
  await prints(allowed, 'registered');
  await allowed.stop('SIGTERM');
  expect(allowed.output).toBe('allowed: registered\nallowed: unregistered\n');
});
