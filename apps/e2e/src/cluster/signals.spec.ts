/** The programs under `nohup`, the signals that etcd ignores, and a server's output and exit. */
import { constants, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { TestProcess, bundle, run, runApp, until } from '../testing/process.js';

const IGNORED = ['SIGUSR1', 'SIGUSR2', 'SIGHUP'] as const;

let cluster: TestCluster;
let member: MemberSlot;
beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
  member = cluster.members[0] as MemberSlot;
});
afterAll(() => cluster.stop());

const cli = (...args: string[]) => runApp('cli', [`--endpoints=${member.clientUrl}`, ...args]);

test('a member without a terminal ignores SIGUSR1, SIGUSR2 and SIGHUP', async () => {
  for (const signal of IGNORED) member.process.child.kill(signal);
  expect((await cli('put', 'key', 'value')).stdout).toBe('OK\n');
  expect(member.process.output).not.toContain('Debugger');
});

linuxOnly(test)('under nohup, `register` and its command survive a hang-up', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-nohup-'));
  const [pids, output] = [join(folder, 'pids'), join(folder, 'output')];
  const service = `sh -c 'echo $PPID $$ >${pids}.part; mv ${pids}.part ${pids}; exec sleep 600'`;
  const register = `${process.execPath} ${bundle('cli')} --endpoints=${member.clientUrl} register service up`;
  const line = `nohup ${register} -- ${service} >${output} 2>&1`;
  // script(1) provides the controlling terminal.
  const terminal = new TestProcess('script', ['-qec', line, '/dev/null']);
  try {
    await until('the command runs', () => existsSync(pids));
    const [parent = NaN, child = NaN] = readFileSync(pids, 'utf8').split(' ').map(Number);
    process.kill(parent, 'SIGHUP');
    process.kill(child, 'SIGHUP');
    await until('it is registered', async () => (await cli('get', 'service')).stdout !== '');
    process.kill(parent, 'SIGTERM');
    await until('it has exited', () => terminal.exit !== null);
    expect(readFileSync(output, 'utf8')).toMatch(/signal: terminated/);
  } finally {
    await terminal.stop('SIGKILL');
    rmSync(folder, { recursive: true });
  }
});

linuxOnly(test)('a member that fails exits although one of its threads is blocked', async () => {
  const fifo = join(cluster.directory, 'fifo');
  await run('mkfifo', [fifo]);
  // Opening a FIFO blocks until it has a writer.
  const block = `data:text/javascript,import { open } from 'node:fs'; open('${fifo}', () => {})`;
  const flags = [`--data-dir=${member.dataDir}`, `--listen-peer-urls=${member.peerUrl}`];
  const { code, stderr } = await run(process.execPath, [
    '--import',
    block,
    bundle('node'),
    ...flags,
  ]);
  expect([code, stderr]).toEqual([1, expect.stringContaining('cannot start')]);
});

/** Other processes that write to the stream share this mode. */
function areStreamsBlocking(pid: number): boolean[] {
  return [1, 2].map((fd) => {
    const [, flags = ''] = /flags:\s*(\d+)/.exec(
      readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'utf8'),
    )!;
    return (parseInt(flags, 8) & constants.O_NONBLOCK) === 0;
  });
}

linuxOnly(test)('a member leaves an inherited socket in blocking mode', async () => {
  await cli('put', 'large', 'x'.repeat(100_000));
  expect(areStreamsBlocking(member.process.pid)).toEqual([true, true]);
});

linuxOnly(test)('a gateway leaves an inherited pipe in blocking mode', async () => {
  const flags = [`--endpoints=${member.peerUrl}`, '--listen-client-urls=http://127.0.0.1:0'];
  const command = [process.execPath, bundle('gateway'), ...flags];
  const gateway = new TestProcess('bash', ['-c', 'exec "$@" > >(cat) 2>&1', 'bash', ...command]);
  try {
    await until('the gateway is ready', () => gateway.output.includes('ready to serve'));
    expect(areStreamsBlocking(gateway.pid)).toEqual([true, true]);
  } finally {
    await gateway.stop('SIGKILL');
  }
});
