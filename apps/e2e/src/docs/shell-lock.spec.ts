/** The locks and elections of `examples/http/conclave.sh`, next to those of the SDK. */
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { Client, prefix } from '@conclave/sdk';
import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { TestProcess, until } from '../testing/process.js';

jest.setTimeout(120_000);

const NAME = 'jobs/a b&c';
const HOLD = `conclave_lock '${NAME}' sh -c 'echo held; exec sleep 600'`;

let cluster: TestCluster;
let admin: Client;
let shell: TestProcess;
let olderUrl: string;
/** Under `/flaky`, it imitates a newer server that fails once. */
let flakyRequests = 0;
/** Under `/mixed`, it imitates a load balancer whose servers return these statuses. */
let mixed: {
  readonly statuses: number[];
  readonly methods: string[];
  readonly grant?: Record<string, string | number>;
};
const GRANT = { 'Conclave-TTL': 600, 'Conclave-Lock': 'a/id@7' };
const older = createServer(({ url, method }, response) => {
  if (url?.startsWith('/flaky'))
    return response.writeHead(flakyRequests++ === 0 ? 503 : 200).end('me');
  if (url?.startsWith('/mixed')) {
    mixed.methods.push(method!);
    if (mixed.statuses.shift() === 204) return response.writeHead(204, mixed.grant ?? GRANT).end();
  }
  return response.writeHead(404).end('{"code":"route-not-found"}');
});

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
  admin = new Client({ endpoints: cluster.members[0]!.clientUrl, timeoutMs: 60_000 });
  await once(older.listen(0, '127.0.0.1'), 'listening');
  olderUrl = `http://127.0.0.1:${(older.address() as AddressInfo).port}`;
});
afterEach(async () => {
  cluster.gateways[0]!.process.kill('SIGCONT');
  await shell.stop();
  await admin.kv.delete(prefix(''));
});
afterAll(async () => {
  older.close();
  admin?.close();
  await cluster?.stop();
});

function start(script: string, ENDPOINTS = cluster.gateways[0]!.clientUrl): TestProcess {
  const client = join(REPO_ROOT, 'examples/http/conclave.sh');
  const source = `set -eu; . '${client}'; lock_ttl=9; ${script}`;
  return (shell = new TestProcess('sh', ['-c', source], { ENDPOINTS, no_proxy: '127.0.0.1' }));
}

const tickets = (): Promise<number> => admin.kv.count(prefix(`${NAME}/`));
const isQueued = (): Promise<void> => until('the shell waits', async () => (await tickets()) === 2);
const isHeld = (): Promise<void> => until('the command runs', () => shell.output.includes('held'));

async function holdAndStepBack(): Promise<void> {
  const step = join(mkdtempSync(join(cluster.directory, 'clock-')), 'step');
  start(
    `date() { [ -e '${step}' ] && s=3600 || s=0; echo $(($(command date +%s) - s)); }; ${HOLD}`,
  );
  await isHeld();
  writeFileSync(step, '');
}

async function outlastsTtl(): Promise<void> {
  const clock = `${cluster.members[0]!.clientUrl}/api/keys/clock`;
  await fetch(`${clock}?ttl=11`, { method: 'PUT' });
  await until('a longer TTL has ended', async () => (await admin.kv.get('clock')) === null, 60_000);
  expect(shell.output).not.toContain('lost');
  expect(await tickets()).toBe(1);
}

test('the command waits for the SDK, reads its input, and returns its status', async () => {
  await admin.lock(NAME, async () => {
    start(
      `job() { cat; conclave_leader '${NAME}'; return 7; }; echo input | conclave_lock '${NAME}' job`,
    );
    await isQueued();
    expect(shell.output).toBe('');
  });
  expect(await shell.ended).toMatchObject({ code: 7 });
  expect(shell.output).toBe(`input\n${hostname()}:${shell.pid}\n`);
  expect(await tickets()).toBe(0);
  expect(await start(`conclave_leader '${NAME}'`).ended).toMatchObject({ code: 1 });
});

test('SIGTERM removes a waiter from the queue, and stops a holder', async () => {
  await admin.lock(NAME, async () => {
    start(HOLD);
    await isQueued();
    await shell.stop('SIGTERM');
    expect(shell).toMatchObject({ exit: { code: 143 }, output: '' });
    expect(await tickets()).toBe(1);
  });
  start(HOLD);
  await isHeld();
  await shell.stop('SIGTERM');
  expect(shell.exit?.code).toBe(143);
  expect(await tickets()).toBe(0);
});

test.each(['deleted', 'not renewed'])('the command is stopped if its lock is %s', async (cause) => {
  start(HOLD);
  await isHeld();
  if (cause === 'deleted') await admin.kv.delete(prefix(`${NAME}/`));
  else cluster.gateways[0]!.process.kill('SIGSTOP');
  await until('the loss is reported', () => shell.output.includes(`lost the lock ${NAME}`));
  cluster.gateways[0]!.process.kill('SIGCONT');
  expect(await shell.ended).toMatchObject({ code: 143 });
});

test.each(['deleted', 'not renewed'])(
  'a lock that is %s is lost after a clock step',
  async (cause) => {
    await holdAndStepBack();
    if (cause === 'deleted') await admin.kv.delete(NAME);
    else cluster.gateways[0]!.process.kill('SIGSTOP');
    await until('the loss is reported', () => shell.output.includes(`lost the lock ${NAME}`));
  },
);

test('a holder outlasts its TTL although its clock has stepped back', async () => {
  await holdAndStepBack();
  await outlastsTtl();
});

test('a holder outlasts its TTL although a gateway is frozen', async () => {
  start(HOLD, `${cluster.gateways[0]!.clientUrl},${cluster.members[0]!.clientUrl}`);
  await isHeld();
  cluster.gateways[0]!.process.kill('SIGSTOP');
  await outlastsTtl();
});

test('an older server is an error, unless another has the route', async () => {
  expect(await start('conclave_lock a echo held', olderUrl).ended).toMatchObject({ code: 1 });
  expect(shell.output).toMatch(/^cannot acquire the lock a: .* 0\.7 or later.*\n$/);
  expect(await start('conclave_leader a', olderUrl).ended).toMatchObject({ code: 2 });
  await start('conclave_lock a echo held', `${olderUrl},${cluster.endpoints}`).ended;
  expect(shell.output).toBe('held\n');
});

test('behind a load balancer, a lock is acquired and released despite older servers', async () => {
  mixed = { statuses: [404, 204, 404, 404, 204], methods: [] };
  // A grant beyond the requested TTL would look like a clock step, which causes a renewal.
  await start(`lock_ttl=${GRANT['Conclave-TTL']}; conclave_lock a echo held`, `${olderUrl}/mixed`)
    .ended;
  expect({ output: shell.output, methods: mixed.methods }).toEqual({
    output: 'held\n',
    methods: ['PUT', 'PUT', 'DELETE', 'DELETE', 'DELETE'],
  });
});

test.each(Object.entries(GRANT))('a grant with only %s is released', async (name, value) => {
  mixed = { statuses: [204, 204], methods: [], grant: { [name]: value } };
  await start('conclave_lock a echo held', `${olderUrl}/mixed`).ended;
  expect(shell.output).toMatch(/^cannot acquire the lock a: a proxy .*\n$/);
  expect(mixed.methods).toEqual(['PUT', 'DELETE']);
});

test('a failure of the newer server is not a missing route', async () => {
  await start('conclave_leader a', `${olderUrl},${olderUrl}/flaky`).ended;
  expect(shell.output).toBe('me\n');
});
