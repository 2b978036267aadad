/**
 * Guarantees of conclavectl beyond etcdctl's: locks that survive failures, pipes, and binary data.
 */
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import {
  type CommandResult,
  type TestProcess,
  bundle,
  run,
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
  const all = [bundle('cli'), '--endpoints', cluster.endpoints, ...args];
  return run(process.execPath, all, { input });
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
  const [asked, ...others] = cluster.members;
  const alive = others.map(({ clientUrl }) => clientUrl.replace('http://', '')).join();
  const remaining = async (): Promise<number> => {
    const { stdout } = await etcdctl(alive, [
      'lease',
      'timetolive',
      lease,
      '--command-timeout=15s',
    ]);
    return Number(/remaining\((\d+)s\)/.exec(stdout)?.[1] ?? -1);
  };
  // The connected member stops responding without closing the connection.
  asked?.process.kill('SIGSTOP');
  const stopped = performance.now();
  await until('it has lived three times as long as without renewals', async () => {
    expect(await remaining()).toBeGreaterThanOrEqual(0);
    return performance.now() - stopped > 30_000;
  });
  await asked?.process.stop('SIGKILL');
  expect([first.exit, second.output]).toEqual([null, '']);
  const end = await first.stop('SIGTERM');
  expect([end.code, first.output]).toEqual([0, `l/${lease}\n\n`]);
  await until('the second holds it', () => second.output.startsWith('l/'));
  if (asked !== undefined) cluster.startMember(asked);
  await cluster.ready();
});

test('a closed pipe ends the output quietly, and a slow reader receives all of it', async () => {
  const value = 'x'.repeat(500_000);
  for (let i = 0; i < 8; i++) await ctl(['put', `big/${i}`], value);
  const command = `"${process.execPath}" "${bundle('cli')}" --endpoints ${cluster.endpoints} get big/ --prefix`;
  const cut = await run('sh', ['-c', `{ ${command}; echo "ended $?" >&2; } | head -c 5`]);
  expect(cut).toEqual({ code: 0, stdout: 'big/0', stderr: 'ended 0\n' });
  const slow = await run('sh', ['-c', `${command} | { read first; sleep 1; echo $first; wc -c; }`]);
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
