/** Tests `npm run cluster`, including the files and output that external test tools rely on. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdctl } from '../testing/cluster/cluster.js';
import { freeBasePort } from '../testing/ports.js';
import { TestProcess, httpGet, tool, until } from '../testing/process.js';

interface Listed {
  readonly name: string;
  readonly pid: number;
  readonly url: string;
  readonly clientUrl?: string;
}

interface ClusterFile {
  readonly members: readonly Listed[];
  readonly gateways: readonly Listed[];
}

async function startCluster(data: string, ...flags: string[]): Promise<TestProcess> {
  const base = await freeBasePort();
  const process_ = new TestProcess(process.execPath, [
    ...tool('cluster/main.ts'),
    '--members=3',
    '--gateways=2',
    `--data=${data}`,
    `--base-port=${base}`,
    ...flags,
  ]);
  await until(
    'cluster.json exists or the command exits',
    () => existsSync(join(data, 'cluster.json')) || process_.exit !== null,
  );
  if (process_.exit !== null) throw new Error(process_.output);
  return process_;
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

test('starts a cluster, restarts failed processes, lists their addresses, and stops them all', async () => {
  const data = mkdtempSync(join(tmpdir(), 'conclave-cluster-'));
  const read = (): ClusterFile => JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8'));
  const command = await startCluster(data);
  try {
    const first = read();
    expect(first.members.map((m) => m.name)).toEqual(['m1', 'm2', 'm3']);
    expect(first.gateways.map((g) => g.name)).toEqual(['g1', 'g2']);
    for (const p of [...first.members, ...first.gateways]) expect(isAlive(p.pid)).toBe(true);
    for (const p of first.gateways) {
      expect((await httpGet(`${p.url}/health`)).status).toBe(200);
    }
    for (const p of first.members) {
      expect((await httpGet(`${p.url}/members`)).status).toBe(200);
      expect((await httpGet(`${p.clientUrl}/health`)).status).toBe(200);
    }
    const [base = 0, second] = first.gateways.map(({ url }) => Number(new URL(url).port));
    expect(second).toBe(base + 10);
    expect(command.output).not.toContain('grpc+http');
    expect(readFileSync(join(data, 'startup.log'), 'utf8')).toContain('grpc+http');
    const gateway = (first.gateways[0] as Listed).url.replace('http://', '');
    expect((await etcdctl(gateway, ['put', 'a', '1'])).stdout).toBe('OK\n');

    for (const victim of [first.members[1], first.gateways[1]] as Listed[]) {
      process.kill(victim.pid, 'SIGKILL');
      const now = (): Listed | undefined =>
        [...read().members, ...read().gateways].find((p) => p.name === victim.name);
      await until('a new PID is listed', () => (now()?.pid ?? victim.pid) !== victim.pid);
      const health = `${victim.clientUrl ?? victim.url}/health`;
      await until('the member is healthy', async () => (await httpGet(health)).status === 200);
      expect(now()?.url).toBe(victim.url);
    }
    expect((await etcdctl(gateway, ['get', 'a', '--print-value-only'])).stdout).toBe('1\n');
    expect(command.output).toMatch(/^m2 \| \{/m);

    const last = read();
    const again = (...flags: string[]): [number | null, string] => {
      const args = [...tool('cluster/main.ts'), '--data', data, ...flags];
      const result = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 20_000 });
      return [result.status, result.stderr];
    };
    expect(again()).toEqual([
      1,
      expect.stringContaining(`in use by the cluster with PID ${command.pid}`),
    ]);
    expect(read()).toEqual(last);
    const exit = await command.stop('SIGINT');
    expect(exit.code).toBe(0);
    for (const p of [...last.members, ...last.gateways]) expect(isAlive(p.pid)).toBe(false);
    expect(existsSync(join(data, 'cluster.json'))).toBe(false);
    const held = 'created with --members 3 --base-port ';
    expect(again('--members', '5')).toEqual([1, expect.stringContaining(held)]);
    expect(again('--base-port', '9')).toEqual([1, expect.stringContaining(held)]);
  } finally {
    await command.stop('SIGINT');
  }
});

test('a removed member is not restarted, and the output explains how to add it again', async () => {
  const data = mkdtempSync(join(tmpdir(), 'conclave-cluster-'));
  const command = await startCluster(data, '--gateways=1', '--', '--strict-reconfig-check=false');
  try {
    const { gateways }: ClusterFile = JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8'));
    const gateway = (gateways[0] as Listed).url.replace('http://', '');
    const { stdout } = await etcdctl(gateway, ['member', 'list']);
    const id = /^([0-9a-f]+), started, m3,/m.exec(stdout)?.[1] ?? '';
    expect((await etcdctl(gateway, ['member', 'remove', id])).code).toBe(0);
    await until('the instructions are printed', () =>
      command.output.includes('--initial-cluster-state existing'),
    );
    expect(command.output).toContain('m3 was removed from the cluster and will not be restarted');
    expect(command.output).not.toContain('; restarting');
  } finally {
    await command.stop('SIGINT');
  }
});

/**
 * Returns the status of a request with the certificate of `name`, or 0 if the connection is
 * rejected.
 */
function statusFor(url: string, certs: string, name: string): Promise<number> {
  const [ca, cert, key] = ['ca.crt', `${name}.crt`, `${name}.key`].map((file) => {
    return readFileSync(join(certs, file));
  });
  return new Promise((resolve) => {
    const asked = get(url, { ca, cert, key, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    asked.on('error', () => resolve(0));
  });
}

test('with --tls, prints the client flags and rejects other clients', async () => {
  const data = mkdtempSync(join(tmpdir(), 'conclave-cluster-'));
  const command = await startCluster(data, '--tls', '--gateways=1');
  try {
    const needed = /connect with (.+)$/m;
    await until('the client flags are printed', () => needed.test(command.output));
    const files = needed.exec(command.output)?.[1]?.split(' ') ?? [];
    const { gateways, members } = JSON.parse(
      readFileSync(join(data, 'cluster.json'), 'utf8'),
    ) as ClusterFile;
    const front = gateways[0]?.url ?? '';
    expect(front).toMatch(/^https:/);
    expect((await etcdctl(front, ['put', 'a', '1', ...files])).stdout).toBe('OK\n');
    const outsider = ['--command-timeout=1s', ...files.slice(0, 2), 'get', 'a'];
    expect((await etcdctl(front, outsider)).code).not.toBe(0);
    const peer = `${members[0]?.url}/members`;
    const certs = join(data, 'certs');
    expect(await statusFor(peer, certs, 'gateway')).toBe(200);
    // The peer port grants full access, so it must reject user certificates from the same CA.
    expect(await statusFor(peer, certs, 'user-root')).toBe(403);
  } finally {
    await command.stop('SIGINT');
  }
});

test.each([
  [['--membrs', '3'], 'unknown flag --membrs; pass member flags after --'],
  [['--members', '0'], '--members must be between 1 and 9'],
  [['--base-port', 'x'], '--base-port requires a number, got x'],
  [['--base-port', '70000'], '--base-port must be between 1 and 65354'],
  [['--data'], '--data requires a directory'],
])('%j prints a one-line error and the usage', (args, fault) => {
  const script = tool('cluster/main.ts');
  const { status, stderr } = spawnSync(process.execPath, [...script, ...args], {
    encoding: 'utf8',
  });
  expect(status).toBe(2);
  expect(stderr).toBe(
    `${fault}\nusage: npm run cluster -- [--members 3] [--gateways 2] [--data DIR] ` +
      '[--base-port 2379] [--tls] [-- member flags]\n',
  );
});

test('stops instead of restarting a member that cannot start', async () => {
  const data = mkdtempSync(join(tmpdir(), 'conclave-cluster-'));
  const started = startCluster(
    data,
    '--members=1',
    '--gateways=0',
    '--',
    '--heartbeat-interval=5000',
  );
  await expect(started).rejects.toThrow('m1 failed to start');
});
