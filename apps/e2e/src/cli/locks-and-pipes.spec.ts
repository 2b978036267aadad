/**
 * Guarantees of conclavectl beyond etcdctl's: locks that survive failures, pipes, and binary data.
 */
import { encodeUtf8 } from '@conclave/base';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import {
  type CommandResult,
  type TestProcess,
  bundle,
  run,
  runApp,
  startApp,
  until,
} from '../testing/process.js';

let cluster: TestCluster;
const running: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, failover: true });
});
afterAll(async () => {
  await Promise.all(running.map((process) => process.stop()));
  await cluster?.stop();
});

function ctl(args: readonly string[], input = ''): Promise<CommandResult> {
  return runApp('cli', ['--endpoints', cluster.endpoints, ...args], { input });
}

function lock(): TestProcess {
  const process = startApp('cli', ['lock', 'l', '--ttl', '10', '--endpoints', cluster.endpoints]);
  running.push(process);
  return process;
}

test('a lock survives paused and killed members, and is never held twice', async () => {
  const first = lock();
  await until('the first holds it', () => first.output.startsWith('l/'));
  const lease = /^l\/(\w+)/.exec(first.output)?.[1] ?? '';
  const second = lock();
  await until('the second waits', async () => {
    const { stdout } = await ctl(['get', 'l/', '--prefix', '--keys-only']);
    return stdout.split('\n').length === 5;
  });
  const [asked, other] = cluster.members as [MemberSlot, MemberSlot];
  // This lease expires when the lock has lived three times as long as it would without renewals.
  const client = new RawClient(other.clientUrl);
  const key = encodeUtf8('timer');
  const { header } = await client.put({ key, lease: (await client.leaseGrant(0n, 30)).ID });
  let isExpired = false;
  const watch = client.watch({
    response: ({ events }) => void (isExpired ||= events.length > 0),
    end: () => undefined,
  });
  watch.create({ key, startRevision: (header?.revision ?? 0) + 1 });
  // The connected member stops responding without closing the connection.
  asked.process.kill('SIGSTOP');
  await until('a lease without renewals expires', () => isExpired, 200_000).finally(() => {
    watch.close();
    client.close();
  });
  const ttl = await etcdctl(other.clientUrl, [
    'lease',
    'timetolive',
    lease,
    '--command-timeout=15s',
  ]);
  expect(ttl.stdout).toMatch(/remaining\(\d+s\)/);
  await asked.process.stop('SIGKILL');
  expect([first.exit, second.output]).toEqual([null, '']);
  const end = await first.stop('SIGTERM');
  expect([end.code, first.output]).toEqual([0, `l/${lease}\n\n`]);
  await until('the second holds it', () => second.output.startsWith('l/'));
  cluster.startMember(asked);
  await cluster.ready();
});

test('a closed pipe ends the output quietly, and a slow reader receives all of it', async () => {
  const value = 'x'.repeat(500_000);
  // The standard input of this process is a pipe, which delivers the value in several chunks.
  const put = [bundle('cli'), '--endpoints', cluster.endpoints, 'put', 'big/0'];
  await run(process.execPath, put, { input: value });
  for (let i = 1; i < 8; i++) await ctl(['put', `big/${i}`], value);
  const command = `"${process.execPath}" "${bundle('cli')}" --endpoints ${cluster.endpoints} get big/ --prefix`;
  const cut = await run('sh', ['-c', `{ ${command}; echo "ended $?" >&2; } | head -c 5`]);
  expect(cut).toEqual({ code: 0, stdout: 'big/0', stderr: 'ended 0\n' });
  // Small reads keep the pipe full.
  const reader = 'read first; echo $first; dd ibs=4 obs=65536 | wc -c';
  const slow = await run('sh', ['-c', `${command} | { ${reader}; }`]);
  expect(slow.stdout.split('\n').slice(0, 2)).toEqual(['big/0', String(8 * 500_007 - 6)]);
});

test('keys and values are treated as bytes everywhere', async () => {
  const byte = `k$(printf '\\377')`;
  const command = `"${process.execPath}" "${bundle('cli')}" --endpoints ${cluster.endpoints}`;
  const put = await run('sh', ['-c', `printf 'a\\000\\376' | ${command} put "${byte}"`]);
  expect(put).toEqual({ code: 0, stdout: 'OK\n', stderr: '' });
  const got = await ctl(['txn'], '\nget "k\\xff"\n\n\n');
  expect(got.stdout).toBe('SUCCESS\n\nk\ufffd\na\0\ufffd\n');
  const shown = await run('sh', ['-c', `${command} get "${byte}" --hex`]);
  expect(shown.stdout).toBe('\\x6b\\xff\n\\x61\\x00\\xfe\n');
});
