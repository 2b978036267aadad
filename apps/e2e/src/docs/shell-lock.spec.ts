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
let proxyUrl: string;
/** Under `/grant`, the proxy returns these headers. It has no other route. */
let granting: { readonly headers: Record<string, string | number>; readonly methods: string[] };
const GRANT = { 'Conclave-TTL': 600, 'Conclave-Lock': 'a/id@7' };
const proxy = createServer(({ url, method }, response) => {
  if (!url?.startsWith('/grant')) return response.writeHead(404).end('{"code":"route-not-found"}');
  granting.methods.push(method!);
  return response.writeHead(204, granting.headers).end();
});

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
  admin = new Client({ endpoints: cluster.members[0]!.clientUrl, timeoutMs: 60_000 });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
});
afterEach(async () => {
  cluster.gateways[0]!.process.kill('SIGCONT');
  await shell.stop();
  await admin.kv.delete(prefix(''));
});
afterAll(async () => {
  proxy.close();
  admin?.close();
  await cluster?.stop();
});

function start(script: string, ENDPOINTS = cluster.gateways[0]!.clientUrl): TestProcess {
  const client = join(REPO_ROOT, 'examples/http/conclave.sh');
  const source = `set -eu; . '${client}'; lock_ttl=9; ${script}`;
  return (shell = new TestProcess('sh', ['-c', source], { ENDPOINTS, no_proxy: '127.0.0.1' }));
}

test('with a CA, the password goes to no http endpoint', async () => {
  const send = 'conclave_send keys/a || :; echo "status $status"';
  await start(`CA_FILE=/dev/null LOGIN=a:b; ${send}; LOGIN=; ${send}`).ended;
  expect(shell.output).toMatch(/^(?=.*password without TLS).*status 400\n.*status 404\n/s);
});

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

test('a missing route is an error', async () => {
  expect(await start('conclave_lock a echo held', proxyUrl).ended).toMatchObject({ code: 1 });
  expect(shell.output).toMatch(/^cannot acquire the lock a: .*route-not-found.*\n$/);
  expect(await start('conclave_leader a', proxyUrl).ended).toMatchObject({ code: 2 });
});

test.each(Object.entries(GRANT))('a grant with only %s is released', async (name, value) => {
  granting = { headers: { [name]: value }, methods: [] };
  await start('conclave_lock a echo held', `${proxyUrl}/grant`).ended;
  expect(shell.output).toMatch(/^cannot acquire the lock a: a proxy .*\n$/);
  expect(granting.methods).toEqual(['PUT', 'DELETE']);
});
