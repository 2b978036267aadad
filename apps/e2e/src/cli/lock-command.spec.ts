/** A command under `conclavectl lock` has a fencing token, and never outlives the lock. */
import { readFileSync } from 'node:fs';
import { Client } from '@conclave/sdk';
import { TestCluster } from '../testing/cluster/cluster.js';
import { type TestProcess, bundle, runApp, startApp, until } from '../testing/process.js';
import { runOnTerminal } from '../testing/terminal.js';

/** A script with a child that ignores SIGTERM, and another in a process group of its own. */
const STUBBORN = `(trap '' TERM HUP; exec sleep 100) & a=$!; timeout 100 sleep 100 & echo "pids $$ $a $!."; wait`;

let cluster: TestCluster;
let url: string;
let client: Client;
const started: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
  url = cluster.gateways[0]!.clientUrl;
  client = new Client(cluster.members[0]!.clientUrl);
});
afterEach(() => Promise.all(started.splice(0).map((one) => one.stop('SIGKILL'))));
afterAll(() => {
  client?.close();
  return cluster?.stop();
});

function start(...args: string[]): TestProcess {
  started.push(startApp('cli', ['--endpoints', url, ...args]));
  return started.at(-1)!;
}

async function queueOf(name: string): Promise<{ key: string; revision: number }[]> {
  const response = await fetch(`${url}/api/list?prefix=${name}/`);
  return ((await response.json()) as { keys: { key: string; revision: number }[] }).keys;
}

function isRunning(pid: string): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

function pidsIn(output: string): string[] {
  return /pids ([\d ]+)\./.exec(output)?.[1]?.split(' ') ?? [];
}

/** Runs a script under a lock, and returns the process IDs that it prints. */
async function startJob(name: string, script: string, ttl = 3) {
  const holder = start('lock', name, `--ttl=${ttl}`, '--', 'sh', '-c', script);
  await until('the job has started', () => pidsIn(holder.output).length > 0);
  return { holder, pids: pidsIn(holder.output) };
}

/** Returns those of the processes that still run when the lock passes on. */
function survivorsOf(name: string, pids: readonly string[]): Promise<string[]> {
  return client.lock(name, () => pids.filter(isRunning));
}

test('after a wait, a command can write with its token', async () => {
  const lock = `${url}/api/locks/waited?id=${crypto.randomUUID()}`;
  expect((await fetch(`${lock}&ttl=600`, { method: 'PUT' })).status).toBe(204);
  const write = `const { ETCD_LOCK_KEY: key, ETCD_LOCK_REV: token, CONCLAVE_LOCK_TOKEN } = process.env;
    fetch('${url}/api/keys/state?lock=' + key + '@' + token, { method: 'PUT' })
      .then(({ status }) => console.log(status, token === CONCLAVE_LOCK_TOKEN));`;
  const result = runApp('cli', [
    '--endpoints',
    url,
    'lock',
    'waited',
    '--',
    process.execPath,
    '-e',
    write,
  ]);
  await until('the command waits', async () => (await queueOf('waited')).length === 2);
  await fetch(lock, { method: 'DELETE' });
  expect(await result).toMatchObject({ code: 0, stdout: '204 true\n', stderr: '' });
});

test('data and a held lock under the name do not delay a command', async () => {
  await client.kv.put('outer/progress', '1');
  const args = ['--endpoints', url, 'lock', 'outer', 'echo', 'ran'];
  const result = await client.lock('outer/inner', () => runApp('cli', args));
  expect(result).toEqual({ code: 0, stdout: 'ran\n', stderr: '' });
});

test.each([
  ['held', ['lock', 'held'], 'Error: session expired'],
  ['elected', ['elect', 'elected', 'value'], 'Error: elect: session expired'],
])('a holder fails if its key is deleted: %s', async (name, args, error) => {
  const holder = start(...args);
  await until('it holds the lock', () => holder.output.includes(`${name}/`));
  await client.kv.delete((await queueOf(name))[0]!.key);
  expect(await holder.ended).toMatchObject({ code: 1 });
  expect(holder.output).toContain(error);
});

test('an interrupted waiter leaves the queue', async () => {
  await client.lock('busy', async () => {
    const waiter = start('lock', 'busy', '--ttl=600', 'true');
    await until('it waits', async () => (await queueOf('busy')).length === 2);
    expect(await waiter.stop('SIGTERM')).toMatchObject({ code: 1 });
    expect(await queueOf('busy')).toHaveLength(1);
  });
});

test('the deletion of the key ends all processes of a job, and the command fails', async () => {
  const { holder, pids } = await startJob('deleted', STUBBORN, 600);
  await client.kv.delete((await queueOf('deleted'))[0]!.key);
  expect(await holder.ended).toMatchObject({ code: 1 });
  expect(holder.output).toMatch(/Error: lost "deleted.*stopped the command/);
  expect(pids.filter(isRunning)).toEqual([]);
});

test('a job ends before the lock passes if conclavectl is terminated, killed or stopped', async () => {
  const signals = ['SIGTERM', 'SIGHUP', 'SIGKILL', 'SIGSTOP'] as const;
  const outcomes = signals.map(async (signal) => {
    const { holder, pids } = await startJob(signal, STUBBORN, 4);
    holder.kill(signal);
    const survivors = await survivorsOf(signal, pids);
    holder.kill('SIGCONT');
    return { signal, survivors, hasFailed: (await holder.ended).code !== 0 };
  });
  expect(await Promise.all(outcomes)).toEqual(
    signals.map((signal) => ({ signal, survivors: [], hasFailed: true })),
  );
});

test('a job that is cut off from the cluster ends before the lock passes', async () => {
  const { holder, pids } = await startJob('cut', `trap 'echo warned' TERM; ${STUBBORN}`);
  const gateway = cluster.gateways[0]!.process;
  gateway.kill('SIGSTOP');
  const survivors = await survivorsOf('cut', pids).finally(() => gateway.kill('SIGCONT'));
  expect(survivors).toEqual([]);
  expect(await holder.ended).toMatchObject({ code: 1 });
  expect(holder.output).toContain('warned');
});

test('a job may clean up under the lock after a signal, but the command fails', async () => {
  const cleanUp = `curl -s -w '%{http_code}' -X PUT "${url}/api/keys/done?lock=$ETCD_LOCK_KEY@$ETCD_LOCK_REV"`;
  const script = `cleanUp() { ${cleanUp}; exit 0; }; trap cleanUp TERM; sleep 100 & echo "pids $$."; wait`;
  const { holder } = await startJob('graceful', script, 60);
  expect(await holder.stop('SIGTERM')).toMatchObject({ code: 143 });
  expect(holder.output).toContain('204Error: stopped by SIGTERM');
});

test('the lock is held for a background process, but not for a daemon', async () => {
  const script = `setsid sleep 100 >&- 2>&- & a=$!; sleep 100 & echo "pids $a $!."`;
  const { holder, pids } = await startJob('background', script, 60);
  const [daemon, background] = pids as [string, string];
  await until('it reports the wait', () => holder.output.includes('holding the lock until'));
  await expect(client.acquire('background', { wait: false })).rejects.toMatchObject({
    code: 'taken',
  });
  process.kill(Number(background));
  expect(await holder.ended).toMatchObject({ code: 0 });
  expect(await survivorsOf('background', pids)).toEqual([daemon]);
  process.kill(Number(daemon));
});

describe('on a terminal', () => {
  const lock = (script: string): string[] => [
    ...[process.execPath, bundle('cli'), '--endpoints', url],
    ...['lock', 'typed', '--', 'sh', '-c', script],
  ];

  test('a job reads the terminal, and may continue after Ctrl+C', async () => {
    const script = `trap 'echo interrupted' INT; echo ready; until read a </dev/tty; do :; done; echo "got $a"`;
    const { code, stdout } = await runOnTerminal(lock(script), [
      { after: 'ready', keys: '\x03' },
      { after: 'interrupted', keys: 'text\n' },
    ]);
    expect({ code, lines: stdout.match(/interrupted|got \w+/g) }).toEqual({
      code: 0,
      lines: ['interrupted', 'got text'],
    });
  });

  test('Ctrl+C ends a job together with an orphan that ignores it', async () => {
    const script = `echo "pids $(sh -c 'trap "" INT HUP; sleep 100 >&- & echo $!')."; exec sleep 100`;
    const { code, stdout } = await runOnTerminal(lock(script), [{ after: '.', keys: '\x03' }]);
    expect({ code, running: pidsIn(stdout).map(isRunning) }).toEqual({
      code: 255,
      running: [false],
    });
  });
});
