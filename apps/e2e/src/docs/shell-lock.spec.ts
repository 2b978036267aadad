/** The locks and elections of `examples/http/conclave.sh`, next to those of the SDK. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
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

function start(
  script: string,
  ENDPOINTS = cluster.gateways[0]!.clientUrl,
  command = 'sh',
): TestProcess {
  const client = join(REPO_ROOT, 'examples/http/conclave.sh');
  const source = `set -eu; . '${client}'; lock_ttl=9; ${script}`;
  return (shell = new TestProcess(command, ['-c', source], { ENDPOINTS, no_proxy: '127.0.0.1' }));
}

test('with a CA, the password goes to no http endpoint', async () => {
  const send = 'conclave_send keys/a || :; echo "status $status"';
  await start(`CA_FILE=/dev/null LOGIN=a:b; ${send}; LOGIN=; ${send}`).ended;
  expect(shell.output).toMatch(/^(?=.*password without TLS).*status 400\n.*status 404\n/s);
});

const tickets = (): Promise<number> => admin.kv.count(prefix(`${NAME}/`));
const isQueued = (): Promise<void> => until('the shell waits', async () => (await tickets()) === 2);
const isHeld = (): Promise<void> => until('the command runs', () => shell.output.includes('held'));

/**
 * A job that is hard to end. It prints the IDs of a child that ignores SIGTERM, of one with its own session and
 * no environment, of an orphaned program, and of an orphaned subshell. On SIGTERM, it exits with 0.
 */
const STUBBORN_JOB = `job() {
  sh -c 'trap "" TERM; echo "pid $$"; exec sleep 600' &
  setsid env -i sh -c 'echo "pid $$"; exec sleep 600' 9<&- &
  (sleep 600 9<&- & echo "pid $!")
  (while :; do sleep 1 || :; done 2>/dev/null & echo "pid $!")
  trap 'exit 0' TERM
  wait
}`;

const jobPids = (): string[] => shell.output.match(/(?<=^pid )\d+(?=\n)/gm) ?? [];

function isRunning(pid: string): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
  } catch {
    return false;
  }
}

/** Returns the job's processes that still run when the next holder has the lock. */
async function survivorsOf(event: () => unknown, command = 'sh'): Promise<string[]> {
  start(`${STUBBORN_JOB}; lock_ttl=5; conclave_lock '${NAME}' job`, undefined, command);
  await until('the job runs', () => jobPids().filter(isRunning).length === 4);
  const next = admin.lock(NAME, () => jobPids().filter(isRunning));
  await isQueued();
  await event();
  return next;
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

test('the whole job has ended before a lock that is not renewed passes', async () => {
  const gateway = cluster.gateways[0]!.process;
  expect(await survivorsOf(() => gateway.kill('SIGSTOP'))).toEqual([]);
  gateway.kill('SIGCONT');
  expect(await shell.ended).toMatchObject({ code: 1 });
  expect(shell.output).toContain(`lost the lock ${NAME}`);
});

test.each([
  ['SIGHUP', 'bash', 129],
  ['SIGKILL', 'sh', null],
] as const)('after %s in %s, the whole job ends before its lock', async (signal, command, code) => {
  expect(await survivorsOf(() => shell.kill(signal), command)).toEqual([]);
  expect(await shell.ended).toMatchObject({ code });
});

test('the whole job ends if its lock is taken away', async () => {
  await survivorsOf(async () => {
    const { entries } = await admin.kv.list(prefix(`${NAME}/`));
    await admin.kv.delete(entries.toSorted((a, b) => a.createRevision - b.createRevision)[0]!.key);
  });
  await until('the shell exits', () => shell.child.exitCode !== null);
  expect(shell.child.exitCode).toBe(1);
  expect(jobPids().filter(isRunning)).toEqual([]);
});

test("a daemon does not hold the lock, and the caller's traps do not end it", async () => {
  const job = `job() { kill -USR2 $$; setsid sleep 600 >/dev/null 2>&1 & echo "pid $!"; }`;
  await start(`trap : USR2; ${job}; conclave_lock '${NAME}' job`).ended;
  const daemons = jobPids().filter(isRunning);
  for (const pid of daemons) process.kill(Number(pid));
  expect({ code: shell.exit?.code, daemons: daemons.length }).toEqual({ code: 0, daemons: 1 });
});

/** Starts a job that returns at once, and leaves a subshell that runs until its `sleep` is ended. */
async function startBackgroundJob(status: number): Promise<void> {
  const child = `sh -c 'echo "pid $$"; exec sleep 600' || echo finished`;
  start(`job() { (${child}) 2>/dev/null & return ${status}; }; conclave_lock '${NAME}' job`);
  await until('the child runs', () => jobPids().length === 1);
}

test('the lock is held and renewed until the background processes have exited', async () => {
  await startBackgroundJob(7);
  try {
    await outlastsTtl();
    const { entries } = await admin.kv.list(prefix(`${NAME}/`));
    expect(entries[0]!.key.toString().slice(NAME.length)).toMatch(/^\/lock-[0-9a-f]{32}$/);
  } finally {
    process.kill(Number(jobPids()[0]));
  }
  expect(await shell.ended).toMatchObject({ code: 7 });
  expect(shell.output).toContain('finished');
  expect(await tickets()).toBe(0);
});

test.each([
  ['SIGTERM', 143, async () => shell.kill('SIGTERM')],
  ['a loss', 1, () => admin.kv.delete(prefix(`${NAME}/`))],
])('%s ends the background processes of a job that has returned', async (_name, code, event) => {
  await startBackgroundJob(0);
  await event();
  expect(await shell.ended).toMatchObject({ code });
  expect(jobPids().filter(isRunning)).toEqual([]);
});

test('a holder outlasts its TTL although a gateway is frozen and the wall clock is unusable', async () => {
  start(
    `date() { echo 0; }; ${HOLD}`,
    `${cluster.gateways[0]!.clientUrl},${cluster.members[0]!.clientUrl}`,
  );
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
  expect(shell.output).toMatch(/^cannot acquire the lock a: .* a proxy .*\n$/);
  expect(granting.methods).toEqual(['PUT', 'DELETE']);
});
