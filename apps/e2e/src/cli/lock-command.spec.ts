/** The fencing token of a command under `conclavectl lock`, and the warning about a lost lock. */
import { TestCluster } from '../testing/cluster/cluster.js';
import { type TestProcess, runApp, startApp, until } from '../testing/process.js';

let cluster: TestCluster;
let url: string;
const started: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
  url = cluster.gateways[0]!.clientUrl;
});
afterEach(() => Promise.all(started.splice(0).map((one) => one.stop('SIGKILL'))));
afterAll(() => cluster?.stop());

function start(...args: string[]): TestProcess {
  started.push(startApp('cli', ['--endpoints', url, ...args]));
  return started.at(-1)!;
}

async function queueOf(name: string): Promise<{ key: string; revision: number }[]> {
  const response = await fetch(`${url}/api/list?prefix=${name}/`);
  return ((await response.json()) as { keys: { key: string; revision: number }[] }).keys;
}

test('after a wait, a command can write with its token', async () => {
  const lock = `${url}/api/locks/waited?id=${crypto.randomUUID()}`;
  expect((await fetch(`${lock}&ttl=600`, { method: 'PUT' })).status).toBe(204);
  const write = `const { ETCD_LOCK_KEY: key, CONCLAVE_LOCK_TOKEN: token } = process.env;
    fetch('${url}/api/keys/state?lock=' + key + '@' + token, { method: 'PUT' })
      .then(({ status }) => console.log(status));`;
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
  expect(await result).toMatchObject({ code: 0, stdout: '204\n', stderr: '' });
});

test.each([
  [
    'command',
    ['lock', 'command', '--', 'sh', '-c', 'echo command/; while kill -0 $PPID; do sleep 1; done'],
  ],
  ['held', ['lock', 'held']],
  ['elected', ['elect', 'elected', 'value']],
])('the deletion of the key causes a warning: %s', async (name, args) => {
  const holder = start(...args);
  await until('it holds the lock', () => holder.output.includes(`${name}/`));
  expect(holder.output).not.toContain('Warning');
  const [own] = await queueOf(name);
  await fetch(`${url}/api/keys/${own!.key}`, { method: 'DELETE' });
  await until('it warns', () => /Warning: the (lock|leadership) was lost/.test(holder.output));
  expect(holder.output.match(/Warning/g)).toHaveLength(1);
});
