/** Runs the guide to `examples/http/conclave.sh`, and tests its requests and registrations. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { TestCluster } from '../testing/cluster/cluster.js';
import { codeBlocks } from '../testing/doc-blocks.js';
import { REPO_ROOT } from '../testing/paths.js';
import { TestProcess, until } from '../testing/process.js';

jest.setTimeout(120_000);

const GUIDE = 'docs/guides/developers/shell.md';

let cluster: TestCluster;
let admin: Client;
let proxyUrl: string;
const shells: TestProcess[] = [];
/**
 * Responds with the status at the start of the path, as a proxy that is not Conclave would. It reports the
 * cluster's time, so that the client sends its write.
 */
const proxy = createServer(({ url = '' }, response) => {
  if (/^\/2.*\/time$/.test(url)) return void response.writeHead(409).end('{"writeIdTime":1}');
  const location = cluster.members[0]!.clientUrl + url.slice(4);
  response.writeHead(Number(url.slice(1, 4)), { location, etag: '"5f3-264"' }).end('<html>');
});

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--bcrypt-cost=4'] });
  const user = { name: 'root', password: 'secret' };
  admin = new Client({ endpoints: cluster.endpoints, user, timeoutMs: 60_000 });
  for (const name of ['root', 'stranger']) await admin.auth.addUser(name, 'secret');
  await admin.auth.grantRole('root', 'root');
  await admin.auth.enable();
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
});
afterEach(() => Promise.all(shells.splice(0).map((shell) => shell.stop())));
afterAll(async () => {
  proxy.close();
  admin?.close();
  await cluster?.stop();
});

function start(script: string, variables: Record<string, string> = {}): TestProcess {
  const source = `cd '${join(REPO_ROOT, 'examples/http')}'; set -u; . ./conclave.sh\n${script}`;
  const env = { ENDPOINTS: cluster.endpoints, LOGIN: 'root:secret', no_proxy: '127.0.0.1' };
  shells.push(new TestProcess('sh', ['-c', source], { ...env, ...variables }));
  return shells.at(-1)!;
}

async function resultOf(shell: TestProcess): Promise<{ code: number | null; output: string }> {
  return { code: (await shell.ended).code, output: shell.output };
}

const block = (heading: string, index = 0): string => codeBlocks(GUIDE, 'sh', heading)[index]!;
const read = async (key: string): Promise<string | undefined> => (await admin.kv.get(key))?.text();

test('keys are encoded', async () => {
  const result = await resultOf(start(block('Read and write keys')));
  expect(result).toEqual({ code: 0, output: '200 blue\n' });
  expect(await read('app/50% off?')).toBe('blue');
  await start("conclave_write 'keys/wéb#1 [a-b]' -X PUT -d 1").ended;
  expect(await read('wéb#1 [a-b]')).toBe('1');
  expect(await start('conclave_write keys/a/../b -X PUT -d 1').ended).toMatchObject({ code: 2 });
});

test('a follower receives a change, and a list has the instances', async () => {
  const follower = start(block('Follow the configuration'));
  await until('the follower has read', () => follower.output === 'no color\n');
  await admin.kv.put('app/config/color', 'blue');
  await until('the change arrives', () => follower.output === 'no color\ncolor blue\n');
  await admin.kv.put('app/services/api', '10.0.0.6:8080');
  const { output } = await resultOf(start(block('Discover services')));
  expect(JSON.parse(output)).toMatchObject({ keys: [{ value: '10.0.0.6:8080' }] });
});

test('one of several hosts runs the cron job', async () => {
  const script = `date() { echo 2030-01-01; }\n${block('Run a cron job once')}`;
  const results = await Promise.all([1, 2, 3].map(() => resultOf(start(script))));
  expect(results.map(({ output }) => output).sort()).toEqual([
    'another host has the report\n',
    'another host has the report\n',
    'writing the report\n',
  ]);
});

test('a lock and an election guard their writes', async () => {
  expect(await resultOf(start(block('Locks and elections')))).toEqual({ code: 0, output: '' });
  expect(await read('app/job/state')).toBe('done');
  const leader = await resultOf(start(block('Locks and elections', 1)));
  expect(leader).toEqual({ code: 0, output: '10.0.0.5:8080\n' });
  const late = await resultOf(start('conclave_write "keys/late#?lock=a@2" -X PUT -d 1'));
  expect(late).toEqual({ code: 2, output: expect.stringContaining('lock-lost') });
});

test('a missing key is no error', async () => {
  const script = 'conclave_send keys/none && conclave_write keys/none -X DELETE && echo $status';
  expect(await resultOf(start(script))).toEqual({ code: 0, output: '404\n' });
});

test.each([200, 201, 204, 301, 404, 412, 423])("a proxy's %d is an error", async (status) => {
  const ENDPOINTS = `${proxyUrl}/${status}`;
  for (const [script, code] of Object.entries({
    'conclave_send keys/a': 2,
    'conclave_send keys/a -L -X PUT -d 1': 2,
    'conclave_write keys/a -X PUT -d 1': 2,
    'conclave_write txn -d {}': 2,
    'conclave_send renew/a -X POST': 2,
    'conclave_send list?prefix=a': 2,
    'conclave_leader a': 2,
    'conclave_lock a true': 1,
  })) {
    const result = await resultOf(start(script, { ENDPOINTS }));
    expect({ script, ...result }).toEqual({
      script,
      code,
      output: expect.stringContaining(ENDPOINTS),
    });
  }
});

test("a proxy's page is not a deletion", async () => {
  const shell = start('conclave_write keys/a -X DELETE', { ENDPOINTS: `${proxyUrl}/200` });
  expect(await shell.ended).toMatchObject({ code: 2 });
});

test("after a proxy's page, the next request goes to another endpoint", async () => {
  const script = 'conclave_send keys/none 2>/dev/null; echo $?; conclave_send keys/none; echo $?';
  const shell = start(script, { ENDPOINTS: `${proxyUrl}/200,${cluster.endpoints}` });
  expect(await resultOf(shell)).toEqual({ code: 0, output: '2\n0\n' });
});

test('a denied registration fails', async () => {
  const result = await resultOf(start(block('Register a service'), { LOGIN: 'stranger:secret' }));
  expect(result).toEqual({ code: 2, output: expect.stringContaining('permission-denied') });
});

test('workers share a registration, and the last one deletes it', async () => {
  const key = 'app/services/web#1';
  // Reports each renewal, and does not wait three seconds for the next.
  const observed = `conclave_sleep() { [ "$status" != 204 ] || echo ok; sleep 0.1; }`;
  const script = block('Register a service').replace('\n', `\n${observed}\n`);
  const renews = (worker: TestProcess): Promise<void> => {
    const { length } = worker.output;
    return until('the worker renews', () => worker.output.includes('ok\nok\nok\n', length));
  };
  const first = start(script);
  await renews(first);
  const second = start(script);
  await renews(second);
  const { revision } = await admin.kv.put('marker', '');
  await Promise.all([first, second].map(renews));
  expect((await admin.kv.put('marker', '')).revision).toBe(revision + 1);

  expect(await first.stop('SIGTERM')).toMatchObject({ code: 0 });
  expect((await admin.kv.put('marker', '')).revision).toBe(revision + 2);
  await admin.kv.delete(key);
  await until('the key is written again', async () => (await read(key)) === '10.0.0.5:8080');
  await second.stop('SIGHUP');
  expect(await read(key)).toBeUndefined();
});
